// Package node has no code. The packages below it have the state that all actors of a node share, mostly through
// actors.Node. None of them is an actor, or imports package actors.
//
//	background   the pace of work that no producer waits for
//	budget       the node's memory and its shares
//	divergence   marks of replicas that may have the last copy of committed entries
//	expiry       whether data may be deleted by age or size, and by which time
//	health       faults and measurements for `cluster doctor`, and their remedies
//	loglimit     the rate of repeated log lines
//	metric       the catalog of metrics, and their page
//	recent       bounded tables of what producers recently did wrong, by topic
//	replicaload  sizes and traffic of replicas, for the autopilot
//	traffic      bytes between racks, by kind and topic
package node
