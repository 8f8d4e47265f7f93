// Package datacmd has the commands for what a cluster stores: topic, group, transaction and backup.
//
// A command that deletes records or offsets checks all its arguments first, and then needs confirmation, even in a
// script. Package command says how to add one.
package datacmd
