// Package storeowner has the actors that decide whether a node may use its object store, and report what is wrong
// with the store in the log, in metrics and to `cluster doctor`. It runs only with --object-store.
//
// While the metadata name no prefix, each node claims its own with a marker (objectstore.Marker) and proposes to
// record that. The first record wins. From then on a node looks for the recorded marker when it starts, and every
// minute.
//
// Copies of a cluster share that marker, so writes also need the fence. Each process, and the metadata leader every
// minute, commits a claim with a random token, stores it, and lists the claims. A claim that is not in the metadata
// belongs to another copy, called a rival. Each claimant lists after its Put, so of two at least one sees the other,
// without conditional writes. A fenced copy still reads, and leaves a notice that stops the owner's deletions.
//
// # Invariants
//
//  1. The prefix is usable only after the node has found the marker of the committed metadata in it, and until it
//     finds the marker missing. An outage changes nothing.
//  2. A node claims only after the metadata leader has said that no prefix is recorded.
//  3. A marker that was proposed is not deleted before another is recorded, and no marker's id is used twice.
//  4. A problem is logged when it begins, when its kind changes and when it has ended, however many requests fail.
//  5. A write begins only after a listing, at most listingLasts old, that has no rival's claim and, from feature
//     level 4 on, a claim that was committed after the process started. For a transit object, the last
//     listing may have any age.
//  6. A claim is committed before it is stored, and deleted only after a later one is listed. So no crash fences a
//     cluster, and an outdated copy always finds a claim that it does not know.
//  7. A new owner lets nothing expire until a running copy has had two checks to leave its notice.
package storeowner
