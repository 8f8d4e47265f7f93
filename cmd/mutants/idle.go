package main

var (
	releaseTests   = []string{"-count=1 -run Release|Resumed ./raftnode"}
	readAheadTests = []string{"-count=1 -run TestCopyReadsAhead|TestCopyAsks ./actors/replica/..."}
)

// idleMutants lose state with an idle replica's Raft instance, or let a copy read too far ahead.
var idleMutants = []mutant{
	{"LOG", "a released replica commits its whole log", "raftnode/release.go",
		"wal.Index(s.Applied) == n.st.last()", "wal.Index(s.Applied) <= n.st.last()", releaseTests},
	{"LOG", "a released leader forgets that a follower is behind", "raftnode/release.go",
		"p.Match != n.st.last()", "p.Match > n.st.last()", releaseTests},
	{"LOG", "a released leader reuses the numbers of its reads", "raftnode/release.go",
		"n.readTerm != n.st.hard.Term && ", "", releaseTests},
	{"LOG", "a released leader reuses the number of a follower's read", "raftnode/node.go",
		"m.GetType() == pb.MsgReadIndex", "false", releaseTests},
	{"LOG", "a released follower forgets its leader", "raftnode/release.go",
		"if n.leader != 0 {", "if false {", releaseTests},
	{"LOG", "a copy reads ahead below feature level 4", "actors/replica/copy_window.go",
		"cluster.Level4", "cluster.Level3", readAheadTests},
	{"MEM", "a leader reads ahead for any number of copies", "actors/segmentio/copy_server.go",
		"used > 0 &&", "used < 0 &&", readAheadTests},
	{"MEM", "copies get turns beyond the budget", "actors/replica/copyqueue/queue.go",
		"if alone ||", "if alone || room > 0 ||", []string{"-count=1 ./actors/replica/copyqueue"}},
	{"LOG", "stuck copies take all turns", "actors/replica/copyqueue/queue.go",
		"if laneFull || classFull {", "if laneFull && classFull {", []string{"-count=1 ./actors/replica/copyqueue"}},
	{"LOG", "a copy continues with a leader of another history", "actors/replica/copy.go",
		"c.history != nil &&", "false &&", []string{"-count=1 -run TestCopying ./actors/replica"}},
	{"LOG", "a copy trusts an earlier term's removed tombstones", "actors/replica/copy.go",
		" || term != c.term", "", []string{"-count=1 -run TestCopying ./actors/replica"}},
	{"LAZY", "the empty append that restarts a stalled follower is omitted", "actors/raftgroup/lazy_commit.go",
		"l.sendAll = true", "", lazyTests},
	{"LAZY", "a change of members is announced late", "actors/raftgroup/lazy_commit.go", "!changing &&", "(!changing || true) &&", lazyTests},
	{"LAZY", "the last follower is told late", "actors/raftgroup/lazy_commit.go", "&& complete &&", "&& (complete || true) &&", lazyTests},
	{"LAZY", "a follower's new consumer waits for heartbeats", "actors/replica/replica.go",
		"Fetch:\n\t\tr.g.ExpectReads()", "Fetch:", lazyTests},
	{"LAZY", "a follower forgets a consumer that waits", "actors/replica/machine.go", "if len(r.parked) > 0 {", "if false {", lazyTests},
	{"LAZY", "a group quiesces with a read unconfirmed", "actors/raftgroup/quiesce.go",
		"reading := g.read < g.reads", "reading := false", quiesceTests},
	{"LAZY", "a leader skips all ticks while an entry is uncommitted", "actors/raftgroup/group.go",
		"\tg.rest.skippable = false\n", "", quiesceTests},
	{"LAZY", "a leader skips the tick that announces a commit", "actors/raftgroup/quiesce.go",
		"g.applied == g.noted", "true", quiesceTests},
	{"LAZY", "a tiered fetch that cannot wait never gets a turn", "actors/objectstore/remoteio/turns.go",
		"len(t.granted) >= maxUnusedTurns", "true", turnTests},
	{"LAZY", "a tiered reader keeps its turn for good", "actors/objectstore/remoteio/read.go",
		"r.turns.end(m.PID.GetId())", "", turnTests},
	{"LAZY", "no message of its leader wakes a follower", "actors/raftgroup/quiesce.go",
		"m.GetType() == pb.MsgApp && fromLeader", "fromLeader", quiesceTests},
	{"LAZY", "a follower that disagrees stays quiesced", "actors/raftgroup/quiesce.go",
		"g.Wake() // a quiesced follower", "// a quiesced follower", quiesceTests},
	{"LAZY", "a follower that applies records gets no tick", "actors/replica/quiesce.go",
		"case changed, r.g.Written() && !r.restsWritten:", "case changed:", quiesceTests},
}

var turnTests = []string{"-count=1 -run Turns ./actors/objectstore/remoteio"}

var quiesceTests = []string{"-count=1 -run Quiesced|Awake|SlowRecord ./actors/raftgroup/simtest ./actors/replica/simtest"}

var lazyTests = []string{"-count=1 -run AtOnce|Stalled ./actors/raftgroup/simtest ./actors/replica/simtest"}
