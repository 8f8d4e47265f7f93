// Package tiering has the actors that write and delete tiered data. They exist only on a node with an object store.
// What to upload, and what to delete locally, is decided by each partition's leader (replica/tierleader).
//
//   - Uploader: does the leaders' tasks in the order of their arrival, at a pace that all of them share.
//   - Sweeper: lists the store and deletes what nothing needs. No other actor deletes tiered objects. It also reports
//     missing objects (census.go, missing.go).
//
// # Invariants
//
//  1. An object is stored before a command names it, and a local segment is deleted only after that command is
//     committed and the object was read back. From feature level 6, it stays while another broker reports that its
//     store lacks the object (shared.go).
//  2. A key contains the hash of its content, so a deposed leader or a late request cannot change an object.
//  3. An object is deleted only on a committed fact: its topic id was deleted, or its partition's log start offset
//     or tier generation has passed it. That stays true however stale the state is, so the sweeper needs no barrier and no
//     clock that agrees with another. Other objects that no log names are kept and reported. A tombstone in the
//     store keeps the fact of a deletion when the metadata forget it. Objects that an adoption skipped outlast the
//     log start offset.
//  4. An object is deleted only object.store.delete.delay.ms after it was found, and only if the restore points, read after
//     it was found and while none was being taken, do not need it.
//  5. Only the cluster's own prefix is listed, and a key of an unknown form is left alone.
//  6. An object is reported missing only if its leader referred to it both before and after the listing.
package tiering
