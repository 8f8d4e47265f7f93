package main

var (
	tierTests  = []string{"-count=1 -run ^TestTier ./actors/replica/..."}
	fenceTests = []string{"-count=1 -run ^TestFence ./actors/actortest"}
	lossTests  = []string{"-count=1 -run ^TestLostObjects|^TestPointOutlives ./actors/actortest"}
	sweepTests = []string{"-count=1 ./actors/objectstore/tiering"}
)

// tieringMutants lose records on their way to the object store, or in it.
var tieringMutants = []mutant{
	{"LOST", "an object that expires during a listing is reported missing", "actors/objectstore/tiering/missing.go",
		"case !d.State.StillNames(&s.last, d.LogStart):", "case d.State == nil:", lossTests},
	{"LOST", "a trim is advised for records that are on disk", "actors/objectstore/tiering/census.go",
		"repairable := from >= local || ", "repairable := from < 0 || ", lossTests},
	{"LOST", "a trim is advised for an object that was copied", "actors/objectstore/remoteio/unreadable.go",
		"if !m.State.StillNames(&s.object, m.LogStart) {", "if s.object.Next <= m.LogStart {",
		[]string{"-run TestCopiedObject ./actors/objectstore/remoteio"}},
	{"LOST", "the sweep deletes the copies that a point needs", "actors/objectstore/restorepoint/needs.go",
		"n.copies = findNeededCopies(n.named)", "n.copies = findNeededCopies(nil)", lossTests},
	{"TIER", "a failed upload counts as stored", "actors/objectstore/tiering/uploader.go",
		"u.paced(ctx, body)); err != nil {", "u.paced(ctx, body)); err != nil && o.Size < 0 {", tierTests},
	{"TIER", "a segment is uploaded before its abort markers are in segments", "actors/replica/tierleader/leader.go",
		"first >= 0 && first < seg.NextOffset {", "first >= 0 && first < 0 {", tierTests},
	{"TIER", "a leader with stale metadata turns tiering off", "actors/replica/tierleader/leader.go",
		" || uint64(seen) <= s.MetaIndex {", " {", tierTests},
	{"TIER", "a node without an object store deletes its segments", "actors/replica/tier_state.go",
		"if s.Tier == nil || v.o.Node.Env.Objects == nil {", "if s.Tier == nil {", tierTests},
	{"TIER", "uploads do not make room on a full disk", "actors/replica/flush.go",
		"if !trimTier(v, s) && s.LogStart", "if s.LogStart", tierTests},
	{"TIER", "a copy begins after the objects of its snapshot", "actors/replica/copy.go",
		"leavesGap(c.last.State, m.Copied.FirstOffset,", "leavesGap(c.last.State, 0,", tierTests},
	{"TIER", "a change of the tiered state takes effect twice", "wal/tier/state.go",
		"if c.Seq != n.Seq+1 {", "if c.Seq > n.Seq+1 {", []string{"-count=1 ./wal/tier"}},
	{"TIER", "the sweep takes a used group number for proof of a deletion", "actors/objectstore/tiering/sweep.go",
		" == nil && deleted[k.Topic.String()] != nil:", " == nil && k.Group < e.image.NextGroup:", sweepTests},
	{"TIER", "a restored partition takes objects with its group number for its own", "wal/tier/inherit.go",
		"!strings.HasPrefix(rows[i].Key, own)", "!strings.Contains(rows[i].Key, own[len(Prefix)+22:])", fenceTests},
	{"TIER", "the fence ignores the claims of other copies", "actors/objectstore/storeowner/listing.go",
		"rival = max(rival, e.Epoch)", "rival = 0", fenceTests},
	{"TIER", "the fence lets the owner delete what a copy needs", "actors/objectstore/storeowner/gate.go",
		"l.hasCopies(im.Fence())", "false", fenceTests},
	{"TIER", "the fence lets a new owner delete at once", "actors/objectstore/storeowner/fence.go",
		"if records && !f.founder {", "if false {", fenceTests},
	{"TIER", "a segment is deleted before its object is read back", "actors/objectstore/tiering/verify.go",
		"err = verify(ctx, store, o)", "_ = store", tierTests},
	{"TIER", "a survivor ignores the records in the store", "actors/replica/tier_drive.go",
		"return term > 0 && ", "return false && ", []string{"-count=1 -run ^TestAdopt ./actors/actortest"}},
	{"TIER", "equal epochs pass for equal records", "actors/objectstore/tiering/lineage.go",
		" || h.LeaderEpoch == q.EpochAt(row.Base)", "", []string{"-count=1 -run ^TestTierAdopts ./actors/replica/..."}},
	{"TIER", "a survivor without a store takes writes", "actors/replica/tierleader/adopt.go",
		"case cfg.Tier.CopyDisabled && ", "case ", []string{"-count=1 -run ^TestAdopt ./actors/actortest"}},
	{"TIER", "a topic that has stopped uploading does not adopt", "actors/replica/tier_drive.go",
		"!v.cfg.Tiered()", "!v.cfg.Uploads()", tierTests},
	{"TIER", "a replaced tail is still served", "actors/replica/tierleader/adopt.go",
		"Differs: o.Next <= f.Replaced,", "", tierTests},
	{"TIER", "placeholders are written below level 4", "actors/replica/tierleader/plan.go",
		"(cluster.Level4) }", "(cluster.Level3) }", []string{"-count=1 -run ^TestAdopt ./actors/actortest"}},
	{"TIER", "the sweep reports the named one of two overlapping objects", "actors/objectstore/tiering/sweep.go",
		" && o.Key != key\n", "\n", sweepTests},
	{"TIER", "the sweep deletes what a restore point needs", "actors/objectstore/tiering/sweep.go",
		"		if s.needs.Has(u.key) {\n", "		if s.needs.Has(\"\") {\n", sweepTests},
}
