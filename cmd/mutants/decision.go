package main

var decisionTests = []string{"-count=1 -run RepeatedDecision ./actors/replica/... ./actors/actortest"}

// decisionMutants are faults of transaction markers that are repeated after a loss.
var decisionMutants = []mutant{
	{"TXN", "a repeated decision ends a later transaction", "actors/transaction/stale.go",
		"if m.stale {", "if false {", decisionTests},
	{"TXN", "a marker has its partition's time", "actors/transaction/stale.go",
		"w.Time = kafka.Timestamp(m.clock.last)", "w.Time = 0", decisionTests},
	{"TXN", "an expired producer seems to have had no marker", "actors/replica/state.go",
		"s.recall(h)", "", decisionTests},
}
