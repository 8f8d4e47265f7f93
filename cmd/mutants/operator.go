package main

var (
	dataDirTests     = []string{"-count=1 -run NeverGuesses ./protocol/config"}
	destructiveTests = []string{"-count=1 -run TestDestructive|TestDeletionProtection ./cmd/e2e"}
)

// operatorMutants start a node without its data, or delete what the operator did not mean.
var operatorMutants = []mutant{
	{"OPERATOR", "data in the image's directory is left behind", "protocol/config/datadir.go",
		"given.rank < rankEnv &&", "given.rank < 0 &&", dataDirTests},
	{"OPERATOR", "each broker of a ZooKeeper cluster founds its own", "protocol/config/zookeeper.go",
		"l.s.NodeID <= 1 && ", "", dataDirTests},
	{"OPERATOR", "a command follows an advertised address into another cluster", "cmd/chronik-server/confirm.go",
		"*m.ClusterID == o.clusterID {", `*m.ClusterID != "" {`, destructiveTests},
	{"OPERATOR", "a repair opens a secured node", "actors/repair/security.go",
		"return ErrUnsecured", "return nil", []string{"-count=1 -run TestRepairDoesNotOpen ./cmd/e2e"}},
	{"OPERATOR", "a restore drops the authorizer", "protocol/config/recorded.go",
		"r.Authorizer && !now.Authorizer", "false", []string{"-count=1 -run TestRecordedAccess ./protocol/config"}},
	{"OPERATOR", "a protected topic is deleted", "actors/metadata/decide.go",
		"CheckDeletable(t.Name, t.Configs)", "CheckDeletable(t.Name, nil)", destructiveTests},
	{"OPERATOR", "a protected topic is trimmed", "actors/api/delete_records.go",
		"CheckDeletable(t.Name, t.Configs)", "CheckDeletable(t.Name, nil)", destructiveTests},
}
