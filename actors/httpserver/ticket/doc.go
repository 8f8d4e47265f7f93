// Package ticket keeps the logins of the web console and the Iceberg catalog, which are valid on every node.
//
// The client holds its credential in an encrypted Ticket, and the cluster holds the key in a session (Store). So no
// password is stored, and ending a session ends all its tickets.
package ticket
