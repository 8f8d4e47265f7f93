// Package offline has the commands for the data directory of a stopped node: verify-log, repair and recover.
//
// They refuse a directory that is in use, and change nothing without --accept-data-loss.
package offline
