// Package linkcmd has the commands for cluster links.
//
//	link.go     the commands and their options
//	source.go   options that describe another cluster
//	check.go    what a link would copy
//	change.go   create, update, pause, resume, forward and delete
//	status.go   list and status; catchup.go decides when --wait is over
//	verify.go   comparing both sides; checkpoint.go saves its progress
//	prune.go    deleting orphaned mirrors
//	promote.go  promotion and switchover
//	checklist.go  the preconditions of a promotion
//	demote.go   demote and end-drill
//	offsets.go  copying a group's offsets by hand
//	rescue.go   replaying or exporting what a promotion has left behind
//
// Invariants:
//  1. A command only starts and watches. The cluster does the work, so a command can be interrupted and repeated.
//     A rescue does its own work, and commits its progress with the records.
//  2. Credentials go to the cluster, and never come back. The command's own login is never sent to a source or stored.
//  3. An empty name or pattern, as from an unset variable, never means all.
package linkcmd
