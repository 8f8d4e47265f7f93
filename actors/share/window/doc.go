// Package window is what a share group knows about one partition (KIP-932), as a pure value: where the
// group starts, which records after that are available, acquired, acknowledged or archived, how often each
// was delivered, and until when it is locked by whom.
//
// A Window belongs to the actor of the share-partition (package chronik/actors/share). It stores runs of
// consecutive offsets in the same state.
//
// # The states of a record
//
//	available → acquired      Acquire: one more delivery, locked for a member until a time
//	acquired → acknowledged   Acknowledge with accept
//	acquired → available      Acknowledge with release, Release, Expire; after the last allowed delivery: archived
//	acquired → archived       Acknowledge with reject or gap, Archive
//	acquired → archiving      with a dead-letter queue, instead of archived: on reject, and after the last delivery
//	archiving → archived      Forwarded
//
// # Invariants
//
//  1. Runs cover Start to End without gap or overlap, and neighbours differ.
//  2. Start only rises. The record at Start is never finally acknowledged or archived.
//  3. An acknowledgement counts once Commit reports that it is stored. Until then the record stays locked,
//     and Rollback restores it.
//  4. A member acknowledges only what it has acquired itself. A request is accepted as a whole, or not at
//     all.
//  5. The number of deliveries never decreases.
//  6. Only Forwarded ends the state archiving. DeadLetters has a record only once that state is stored.
//  7. With a backoff, a record that Acknowledge or Expire has made available is not acquired until EndWaits finds it due.
package window
