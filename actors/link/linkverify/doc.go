// Package linkverify is the node's side of `link verify`: actors that read from the source of a mirror, and return
// checksums or batches. The mirror manager spawns them for the first ReadSource. The command reads the mirror as a consumer,
// and compares.
//
// # Invariants
//
//  1. Only the source of a topic that has a link here is read, and only while it has the id that was mirrored.
//  2. A reader has one fetch under way, and decompresses nothing.
//  3. It shares no connection or state with the copying that it checks. An idle reader holds no connection or timer.
package linkverify
