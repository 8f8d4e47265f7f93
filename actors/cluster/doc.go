// Package cluster holds what every connection may read without asking an actor: the committed metadata
// image and the leadership of each partition, as immutable values behind atomic pointers (View).
//
//   - Written by the metadata actor (Image, after apply) and the broker actor (Leadership, from local
//     replicas and peer links; the PIDs of local replicas).
//   - Read by connections, API handlers and coordinators.
//
// # Invariants
//
//  1. A published Image never changes, nor does anything that it refers to.
//  2. Images are published in the order of their Index.
//  3. A Leadership is replaced as a whole. SetLeader takes only one that is at least as new, by term and
//     Version. ReplaceLeader also goes back, where an earlier report no longer counts (broker/leaders.go).
//  4. A leader is named only together with the epoch in which it leads.
package cluster
