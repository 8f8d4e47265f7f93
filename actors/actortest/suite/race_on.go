//go:build race

package suite

// Race is true under the race detector, whose builds allocate more. Tests judge allocations only without it.
const Race = true
