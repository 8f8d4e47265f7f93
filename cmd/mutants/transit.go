package main

var transitTests = []string{"CHRONIK_COUNT=2 -count=1 -run TestStoreReplication ./actors/actortest"}

// transitMutants lose no record, since Raft repairs them, but send appends again, stall producers or leave objects behind.
var transitMutants = []mutant{
	{"TRANSIT", "an empty append is sent directly", "actors/peerlink/transit/sender.go",
		"raftpb.MsgApp && len(earlier) > 0:", "raftpb.MsgApp && len(earlier) < 0:", transitTests},
	{"TRANSIT", "downloads are delivered as they end", "actors/peerlink/transit/receiver.go",
		"		d.appends = appends\n",
		"		d.appends = appends\n		for ; d.delivered < len(appends); d.delivered++ {\n			r.link.Deliver(appends[d.delivered])\n		}\n", transitTests},
	{"TRANSIT", "a link's fallback skips an append", "actors/peerlink/transit/sender.go",
		"s.link.Resend(unconfirmed)", "s.link.Resend(unconfirmed[min(1, len(unconfirmed)):])", transitTests},
	{"TRANSIT", "a group's fallback skips an append", "actors/peerlink/transit/sender.go",
		"	return appends\n", "	return appends[:len(appends)-1]\n", transitTests},
	{"TRANSIT", "a probe goes through the store", "actors/raftgroup/route.go",
		"after every heartbeat\n		return message.RouteBehind", "after every heartbeat\n		return message.RouteStore",
		[]string{"-count=1 -run TestStoreReplicationProbesDirectly ./actors/actortest"}},
	{"TRANSIT", "a backlog does not extend its trial", "actors/api/produce_backlog.go",
		"t.until+min(earned, trialStep)", "t.until+min(earned, 0)", []string{"-count=1 -run TestModeAllDrainsABacklog ./actors/actortest"}},
	{"TRANSIT", "objects are left to the sweep", "actors/peerlink/transit/packer.go",
		"return objects.Delete(ctx, key)", "return objects.Admit(ctx, objectstore.OpDelete, key)", transitTests},
}
