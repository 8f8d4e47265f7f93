// Package pace guards against work that grows with the square of its input, or with what lies beside it. It counts
// steps, so its verdict does not depend on the machine.
//
// Product code has no counters. TestGuards, in the integration suite, finds the tests that call Check and runs them
// on an instrumented copy of their packages and those below them (go test -overlay). A step is a function call, an
// iteration of a loop, or an element handed to copy, append or a linear function of slices and maps; sorting takes
// n log n. Work in other packages is not counted.
//
//	CHRONIK_SUITE=all go test -v ./actors/actortest/pace
//
// prints each count. The order of maps can move a count a little, so leave room in a limit, and plant the mistake
// once to see that it takes more.
package pace
