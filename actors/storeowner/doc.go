// Package storeowner is the actor that decides whether a node may use its object store, and reports what is wrong
// with the store in the log, in metrics and to `cluster doctor`. It runs only with --object-store.
//
// While the metadata name no prefix, each node claims its own with a marker (objectstore.Marker) and proposes to
// record that. The first record wins. From then on a node looks for the recorded marker when it starts, and every
// minute.
//
// # Invariants
//
//  1. The prefix is usable only after the node has found the marker of the committed metadata in it, and until it
//     finds the marker missing. An outage changes nothing.
//  2. A node claims only after the metadata leader has said that no prefix is recorded.
//  3. A marker that was proposed is not deleted before another is recorded, and no marker's id is used twice.
//  4. A problem is logged when it begins, when its kind changes and when it has ended, however many requests fail.
package storeowner
