package main

var (
	settingsTests = []string{"-count=1 -run TestSettings ./actors/actortest"}
	assentTests   = []string{"-count=1 -run TestAssent ./actors/actortest"}
	skewTests     = []string{"-count=1 -run TestSkewedClock ./actors/actortest"}
)

// expiryMutants let one node's settings or clock delete data.
var expiryMutants = []mutant{
	{"LOG", "a node ignores the settings of the others", "actors/broker/image.go",
		"agreed.Overrides(int32(b.node.View.NodeID))", "agreed.Overrides(-1)", settingsTests},
	{"LOG", "records without a key are accepted while compaction is deferred", "actors/broker/image.go",
		"agreed.CompactionDeferred", "false", settingsTests},
	{"LOG", "a node deletes by an outdated leader's configs", "actors/broker/expiry.go",
		"v.LeaderOutdated.Load()", "false", assentTests},
	{"LOG", "a silent member counts as agreeing", "actors/broker/expiry.go",
		"slices.Contains(v.Unheard(), id)", "false", assentTests},
	{"LOG", "a restarted voter vouches for its metadata", "actors/metadata/assent.go",
		"!a.running[r] || ", "", assentTests},
	{"LOG", "a restart forgets an objection", "actors/node/divergence/divergence.go",
		"d.objectors.Store(r, true)", "", assentTests},
	{"LOG", "a new leader forgets an objection", "actors/metadata/current.go",
		"m.guard.assent.barrierBody()", "nil", assentTests},
	{"AUTH", "an outdated leader confirms its ACLs", "actors/metadata/assent.go",
		"!v.Outdated || v.Outvoted", "true", settingsTests},
	{"AUTH", "a majority that was put back outvotes an objector", "actors/metadata/assent.go",
		"a.wasCurrent || !contested", "true || !contested", assentTests},
	{"AUTH", "one objector locks clients out", "actors/metadata/assent.go",
		"v.Outdated && a.outvotes(im)", "false", assentTests},
	{"LOG", "a repair's pause ends with its node", "actors/broker/expiry.go",
		"im.ConfigsUnchecked", "false", settingsTests},
	{"LOG", "a node with unknown settings does not count", "actors/broker/expiry.go",
		"g.settings.awaited(im, n)", "false", settingsTests},
	{"LOG", "a node deletes by stale configs", "actors/broker/expiry.go",
		"metadata.StaleAfter):", "-metadata.StaleAfter):", settingsTests},
	{"LOG", "a repair pauses retention only on its node", "actors/broker/expiry.go",
		"n.PausesRetention", "false", settingsTests},
	{"LOG", "retention falls to the default with the last node that set it", "protocol/config/inherit.go",
		"a.preserveRetention(next)", "next", settingsTests},
	{"LOG", "nodes follow others while 0.4.0 may be running", "actors/cluster/settings.go",
		"im.AtLeast(Level6)", "im.AtLeast(Level5)", settingsTests},
	{"LOG", "a new leader trusts its own record of dead nodes", "actors/metadata/assent.go",
		" && waited >= StaleAfter", "", assentTests},
	{"LOG", "a minority dismisses the clocks of the others", "actors/broker/absences.go",
		"return a.excusable[id]", "return true", skewTests},
	{"LOG", "offsets expire during a pause", "actors/group/expire.go",
		"!l.expiry.Paused", "true", []string{"-count=1 -run DuringAPause ./actors/group"}},
	{"LOG", "transactional ids expire during a pause", "actors/transaction/idle.go",
		"!l.expiry.Paused", "true", settingsTests},
	{"LOG", "restore points expire during a pause", "actors/objectstore/backup/retention.go",
		"r.paused", "false", settingsTests},
	{"LOG", "the only survivor trusts a clock that was ahead", "actors/broker/expiry.go",
		"n.ClockAhead", "false", skewTests},
	{"LOG", "a node expires data by its own clock", "actors/broker/clocks.go",
		"members == 1", "members >= 1", skewTests},
	{"LOG", "a node that is behind dates data by its own clock", "actors/broker/clocks.go",
		"new(c.time)", "&cluster.Time{Reached: c.time.Reached, Confirmed: true, Steady: c.time.Steady}", skewTests},
}
