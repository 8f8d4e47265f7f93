// Package provision holds the code that `chronik-server cluster secure` and the nodes share: their messages, the sealing of
// secrets for one node, and the cluster's CA.
//
// # Steps
//
//	Describe  a node's state, and the public key for sealing secrets to it
//	Enroll    the node stores the cluster secret; it connects to peers that have it, and to those that have none
//	Require   the node requires the secret of all peers, and serves plaintext only while its metadata is fresh
//	Enable    one metadata entry adds the CA and the administrator; ports serve SASL_SSL beside plaintext
//	Close     one metadata entry ends plaintext
//
// Enroll and Require go to every node, and each of them only after all nodes have completed the previous step.
// A broker forwards them to the dedicated controllers, which have no port for clients.
// Later, ReplaceCA stores another CA with one metadata entry, and LogOut makes one node close a user's connections.
//
// # Invariants
//
//  1. Every step can be repeated.
//
//  2. Secrets reach a node only sealed with HPKE (RFC 9180), and no step returns one.
//
//  3. The CA's key enters the metadata log only after all nodes require encrypted peer connections.
//
//  4. Every member has stored Require before Enable. So a node that misses later steps knows that the cluster may
//     have been secured in the meantime.
//
//  5. No message names a file or a URL.
package provision
