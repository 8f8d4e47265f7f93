package main

var (
	restoreSimulation = []string{"-count=1 -run ^TestRestore$ ./actors/actortest"}
	restoreScenes     = []string{"-count=1 -run ^TestRestore. ./actors/actortest ./actors/objectstore/table/simtest"}
	downloadTests     = []string{"-count=1 ./actors/objectstore/restore"}
)

// restoreMutants are faults of restoring.
var restoreMutants = []mutant{
	{"RESTORE", "a replica starts without its restored log", "actors/broker/restore.go",
		"if p.Seed == nil || !votes ||", "if p.Seed == nil || !votes || self != birth.Voters[0] ||", restoreSimulation},
	{"RESTORE", "controllers restore to the first broker", "actors/broker/founders.go",
		"len(brokers) < plan.Brokers()", "len(brokers) < 1", restoreSimulation},
	{"RESTORE", "a controller's settings stand for its brokers'", "actors/broker/founders.go",
		"return nodes, plan.UseBrokers(brokers)", "return nodes, nil", restoreScenes},
	{"RESTORE", "a log may lack its last objects", "actors/objectstore/restore/download.go",
		"if at != to {", "if at > to {", downloadTests},
	{"RESTORE", "a restored topic aborts transactions that were committed", "actors/objectstore/restore/download.go",
		"return d.log.committing[id] }", "return false }", downloadTests},
	{"RESTORE", "a seed is removed while tiered objects of the source are needed", "actors/objectstore/restore/report.go",
		"m.Leader && !m.Inherits {", "m.Leader {", restoreSimulation},
	{"RESTORE", "leader epochs continue at those of the restore point", "actors/metadata/restore.go",
		"return stored + cluster.LossTerms, nil", "return stored, nil", restoreSimulation},
	{"RESTORE", "the restored cluster gives out the producer ids of the lost one", "actors/metadata/restore.go",
		"from.NextProducer + cluster.LossProducers", "from.NextProducer", restoreSimulation},
	{"RESTORE", "a producer of the lost cluster may go on", "actors/transaction/restored.go",
		"m.cur.producer < m.limits().firstProducer", "m.cur.producer < 0",
		[]string{"-count=1 -run TestRestoreFencesOldProducers ./actors/transaction"}},
	{"RESTORE", "a producer epoch is issued again after a repair", "actors/transaction/stale.go",
		">= cluster.LossTerms/2", ">= cluster.LossTerms*2",
		[]string{"-count=1 -run TestRepairIssuesNoProducerEpochTwice ./actors/actortest"}},
	{"RESTORE", "a corrupt object is inherited", "actors/objectstore/tiering/inherit.go",
		"_, err = v.index.ParseChunk(v.next, b)", "_, _ = v.index.ParseChunk(v.next, b)", restoreSimulation},
	{"RESTORE", "restoring a topic needs no right to create it", "actors/api/admin.go",
		"allowed = grant.MayCreateTopic(name)", "allowed = true",
		[]string{"-count=1 -run TestRestoreTopicNeedsCreate ./actors/inprocess"}},
	{"RESTORE", "the new node's retention deletes restored records", "actors/objectstore/restore/plan.go",
		"len(overrides) > 0", "len(overrides) < 0", restoreScenes},
	{"RESTORE", "a restored topic expires at once", "actors/objectstore/restore/topic.go",
		"|| !passed {", "|| true {", restoreScenes},
	{"RESTORE", "a gap turns aborted records into committed ones", "actors/objectstore/restore/salvage.go",
		"h.Transactional() && !open", "h.Transactional() && open", downloadTests},
	{"RESTORE", "transactions without a coordinator stay open", "actors/objectstore/restore/download.go",
		" || (d.seed.EndsTransactions && !state.Mirrors())", " && !state.Mirrors()", []string{"-count=1 -run EndsTransactions ./actors/objectstore/restore"}},
}
