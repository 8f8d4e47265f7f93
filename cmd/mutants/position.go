package main

// positionMutants let a replica that may be behind make a consumer reset its position.
var positionMutants = []mutant{
	{"POSITION", "a follower calls an offset out of range", "actors/replica/fetch.go",
		"case !v.leading:", "case v.gone:", replicaTest("TestFollowerThatIsBehindGivesNoFinalAnswer")},
	{"POSITION", "a deposed leader calls an offset out of range", "actors/api/fetch_position.go",
		"then(ok && r.Reason == kerror.None)", "then(ok)", []string{"-count=1 -run ^TestOnlyAConfirmedLeaderDeniesAPosition$ ./actors/api"}},
}
