// Package placement decides where replicas and preferred leaders should be: Rebalance, Drain and SetFactor return the
// changes that lead there.
//
// It does no I/O and uses no clock, so that the same cluster always gets the same plan. plan_test.go checks it on a
// thousand random clusters.
package placement
