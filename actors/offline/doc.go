// Package offline has no code. The packages below it change the data directory of a stopped node:
//
//	repair    makes a directory with corrupt or missing files usable
//	recovery  rebuilds a cluster from one node, after the metadata quorum was lost
package offline
