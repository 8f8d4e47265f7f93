package main

func replicaTest(name string) []string {
	return []string{"-count=1 -run ^" + name + "$ ./actors/replica"}
}

var fetcherTests = []string{"-count=1 ./actors/mirror"}

// mirrorLogMutants make a mirror differ from its source, or lose writes during its promotion.
var mirrorLogMutants = []mutant{
	{"MIRROR", "a mirror applies its own retention", "actors/replica/retention.go",
		"deletes && !r.mirror.readOnly()", "deletes && r.confirmed", replicaTest("TestMirrorIsReadOnly")},
	{"MIRROR", "a request that follows a refused one leaves a gap", "actors/replica/mirror_append.go",
		"case m.From != end.NextOffset:", "case m.From < end.NextOffset:", replicaTest("TestMirrorRefusesInvalidBatches")},
	{"MIRROR", "a source's epoch reaches the term", "actors/replica/mirror_append.go",
		"h.LeaderEpoch >= r.epoch()", "h.LeaderEpoch > r.epoch()", replicaTest("TestMirrorLeadsAboveSourceEpochs")},
	{"MIRROR", "a transaction loses its marker unnoticed", "actors/replica/mirror_append.go",
		"h.RecordCount == 0:", "h.RecordCount < 0:", replicaTest("TestMirrorStopsAtMissedMarker")},
	{"MIRROR", "stale metadata lift a fence", "actors/replica/mirror.go",
		"generation := max(log.generation(), ", "generation := max(log.Copied, log.Sealed, ",
		replicaTest("TestStaleMetadataUndoNothing")},
	{"MIRROR", "lifting a fence aborts local transactions", "actors/replica/mirror_state.go",
		"if !s.Mirror.copying() {", "if s.Mirror == nil {", replicaTest("TestFenceAndReverse")},
	{"MIRROR", "any batch at its offset acknowledges a forwarded one", "actors/replica/mirror_writes.go",
		"expected && storedAs(&f.sent, &stored)", "expected && stored.raw != nil",
		replicaTest("TestForwardedBatchWaitsForItsCopy")},
	{"MIRROR", "a forwarded batch overtakes its producer's first", "actors/replica/mirror_writes.go",
		"ContainsFunc(w.forwarded, first)", "ContainsFunc(w.forwarded[:0], first)", replicaTest("TestForwardingKeepsOrder")},
	{"MIRROR", "a promotion keeps producer ids that both clusters gave out", "actors/replica/mirror.go",
		"c.ForgetBelow = m.ambiguousProducers()", "c.ForgetBelow = 0", replicaTest("TestProducerIDsFromBeforeTheLink")},
	{"MIRROR", "an inherited producer may always skip sequences", "actors/replica/producers.go",
		"p.Mark, p.MaySkip = h.MaxTimestamp, 0, false", "p.Mark = h.MaxTimestamp, 0", replicaTest("TestForcedPromotion")},
	{"MIRROR", "a mirror goes on without its oldest tiered records", "actors/replica/tier_drive.go",
		"kafka.Offset(a.To) > end.LogStart", "a.To < 0", replicaTest("TestTieredMirrorAfterDataLoss")},
	{"MIRROR", "a mirror goes on without records that its source has", "actors/mirror/validate.go",
		"start < p.position.MissingBefore:", "start < -1:", fetcherTests},
	{"MIRROR", "a new mirror inherits share state", "actors/share/shard.go",
		" && !s.node.View.Image().Replaced(k.Topic, f.storageID)", "", fetcherTests},
	{"MIRROR", "a share group that missed a new mirror keeps its state", "actors/group/load.go",
		"len(replaced) > 0", "len(replaced) < 0", fetcherTests},
	{"MIRROR", "a repair makes a mirror writable", "actors/replica/rebuild.go",
		"if m.Copying() {", "if m == nil {\nr.state.unlink()\n} else if m.Copying() {",
		[]string{"-count=1 -run TestRepairKeepsMirrorReadOnly ./actors/actortest"}},
	{"MIRROR", "lag looks like truncation to a consumer", "actors/replica/offsets.go",
		"m.Requested < r.epoch() {", "m.Requested < 0 {", fetcherTests},
	{"MIRROR", "a gap passes in a topic that is not compacted", "actors/mirror/batches.go",
		"r.dense && !showsCompaction(data)", "r.dense && data == nil", fetcherTests},
	{"MIRROR", "a corrupt last batch of a segment passes for a gap", "actors/mirror/batches.go",
		"!c.reread && c.lastEnd > c.start", "!c.reread && c.lastEnd < 0", fetcherTests},
	{"MIRROR", "consent for one topic accepts the gaps of another", "actors/mirror/partition.go",
		"s.link.AcceptsGaps(p.topic.Name)", `s.link.AcceptGaps != ""`, fetcherTests},
}
