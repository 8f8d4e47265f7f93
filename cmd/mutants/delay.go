package main

// delayMutants serve or remove a delayed or failed record before it is due.
var delayMutants = []mutant{
	{"DELAY", "a jump of the clock releases waiting records", "actors/replica/delay.go",
		"cmp.Or(first.clock, v.o.Node.Bounds().Early)", "v.o.Node.Bounds().Early", replicaTest("TestDelayIgnoresJumpsOfTheClock")},
	{"DELAY", "compaction prefers a record that is not due", "actors/replica/clean.go",
		"min(v.firstNeeded(), v.delivery.hold())", "v.firstNeeded()", replicaTest("TestDelayHoldsCompaction")},
	{"DELAY", "a search by time leaves a consumer without a position", "actors/replica/offsets.go",
		"v.holdFor(m.Undelayed) < v.log.high:", "v.holdFor(m.Undelayed) < 0:", replicaTest("TestListOffsetsWhileRecordsWait")},
	{"DELAY", "retention deletes a record that was just released", "actors/replica/delay_grace.go",
		"now-r.at >= period {", "now-r.at >= 0 {", replicaTest("TestReleasedRecordsStayForACheckInterval")},
	{"DELAY", "any consumer may ignore the delay", "actors/api/gate_topics.go",
		"(!f.grant.Enforced() || f.grant.Has(alterCluster, acl.ClusterName))", "true",
		[]string{"-count=1 -run ^TestIgnoringTheDelayNeedsAlter$ ./actors/link/simtest"}},
	{"DELAY", "an idle partition of a link's session loses its delay", "actors/api/session_watch.go",
		"Ms: p.told.DelayMs", "Ms: 0", []string{"-count=1 -run ^TestAssumedReplyIsNoNews$ ./actors/api"}},
	{"DELAY", "a link misses a release during its outage", "actors/link/mirror/partition.go",
		"p.delayMs = -1", "p.delayMs = at.DelayMs", []string{"-count=1 -run ^TestMirrorLearnsOfARelease ./actors/link/simtest"}},
	{"DELAY", "a marker is retried until it is a dead letter", "actors/share/partition_read.go",
		"b.Deliveries > 1", "b.Deliveries < 0", []string{"-count=1 -run ^TestOnlyRecordsAreDeliveredAgain$ ./actors/share"}},
	{"DELAY", "a new leader retries failed records at once", "actors/share/partition.go",
		"	p.resumeWaits()\n", "", []string{"-count=1 -run Backoff ./actors/share"}},
	{"DELAY", "a released record does not wait", "actors/share/window/acknowledge.go",
		"w.startWait(r, now)", "w.startWait(r, time.Time{})", []string{"-count=1 -run ^TestSimulation$/^2$ ./actors/actortest"}},
}
