package main

// availabilityMutants break readiness, can-stop and the checks of relayed links.
var availabilityMutants = []mutant{
	{"READY", "a replica is reported in sync before it has caught up", "actors/replica/isr.go",
		"m != r.self() && r.isr.joining(m)", "false", []string{"-count=1 -run TestInSyncAfterShortRestart ./actors/replica/..."}},
	{"READY", "a node is ready while it is behind", "actors/broker/catchup.go",
		"slices.Contains(l.InSync, v.NodeID) && ", "", []string{"-count=1 -run TestReady ./actors/broker"}},
	{"READY", "an offline partition keeps a node unready", "actors/broker/catchup.go",
		" || !c.waiting()", "", []string{"-count=1 -run TestReady ./actors/broker"}},
	{"STOP", "can-stop counts on a node that is down", "actors/autopilot/availability/stop.go",
		" || !a.View.Online(n)", "", []string{"-count=1 ./actors/autopilot/availability"}},
	{"STOP", "can-stop counts on a metadata voter that is behind", "actors/autopilot/availability/stop.go",
		"v.LogEnd > int64(a.Committed)", "true", []string{"-count=1 ./actors/autopilot/availability"}},
	{"STOP", "can-stop ignores min.insync.replicas", "actors/autopilot/quorum/quorum.go",
		"left < min(g.MinInSync, len(voters))", "false", []string{"-count=1 ./actors/autopilot/availability"}},
	{"STOP", "a waiting probe outlives its connection", "actors/httpserver/connections.go",
		"h.open[victim].cancel()", "", []string{"-count=1 -run TestEvictionEnds ./actors/httpserver"}},
	{"RELAY", "a removed node connects through a relay", "actors/peerlink/relay.go",
		"l.o.Check(h, l.o.Peer) != \"\"", "false", []string{"-count=1 ./actors/peerlink"}},
	{"RELAY", "a relay passes plaintext on as encrypted", "actors/peerlink/forward.go",
		"m.encrypted == l.conn", "!m.encrypted || l.conn", []string{"-count=1 ./actors/peerlink"}},
}
