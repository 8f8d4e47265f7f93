package main

var secretTests = []string{"-count=1 -run Secret|LockedOut ./actors/broker"}

// secretMutants are faults of handing out the cluster secret.
var secretMutants = []mutant{
	{"AUTH", "a node without the secret forms a second cluster", "actors/broker/founders.go",
		"if ps.lockout.holds(ps.life.ticks) {", "if false {", secretTests},
	{"AUTH", "another cluster's founder is taken for a replaced disk", "actors/peerlink/founders.go",
		"|| sameFounders(me, h) {", "|| true {", []string{"-count=1 -run TestFounderOfAnotherCluster ./actors/actortest"}},
	{"AUTH", "empty controllers turn away their brokers", "actors/peerlink/founders.go",
		`if me.Row.ControllerOnly && me.AddrOf(h.Node) == "" {`, "if false {", []string{"-count=1 -run TestEmptyController ./actors/peerlink"}},
	{"AUTH", "a node that joins does not store the secret", "actors/broker/secret.go",
		"if !sec.OwnSecret {", "if sec.OwnSecret {", secretTests},
	{"AUTH", "an older command locks the controllers out", "actors/broker/secure_controller.go",
		"if !r.KnowsControllers {", "if false {", secretTests},
}
