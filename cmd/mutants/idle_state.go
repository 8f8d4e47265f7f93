package main

var (
	packingTests  = []string{"-count=1 ./actors/group ./actors/transaction"}
	evictionTests = []string{"-count=1 -run TestIdleState|TestOffsetsOfAQuietTopic ./actors/actortest"}
)

// idleStateMutants lose the state of idle groups and transactional ids.
var idleStateMutants = []mutant{
	{"STATE", "a group is packed although a call is on its way", "actors/group/idle.go",
		" && e.sent == m.Received", "", packingTests},
	{"STATE", "a group changes after it has offered its state", "actors/group/actor.go",
		"!a.lost && !a.offered", "!a.lost", packingTests},
	{"STATE", "a group is deleted although it was used after the plan", "actors/group/delete.go",
		"!g.idleFor(minIdle)", "minIdle < 0", packingTests},
	{"STATE", "an id expires although it was used while it waited", "actors/transaction/idle.go",
		"x.Since > before {", "before > 1<<60 {", packingTests},
	{"STATE", "eviction ignores who has caused the shortage", "actors/coordinator/idle.go",
		"return !modest[prefix]", "return true", evictionTests},
	{"STATE", "a new coordinator forgets when a group became empty", "actors/group/load.go",
		"int64(r.Timestamp)", "0", evictionTests},
}
