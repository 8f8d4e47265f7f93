package main

const (
	backupScenes  = "-count=1 -run ^TestBackup ./actors/actortest"
	backupUnits   = "-count=1 ./actors/backup ./actors/restorepoint"
	backupSecrets = "-count=1 -run TestExport ./actors/metadata"
)

// backupMutants make restore points inconsistent or incomplete, or reveal credentials.
var backupMutants = []mutant{
	{"BACKUP", "transactions are decided during the cut", "actors/transaction/hold.go",
		"	if h == nil || !m.deciding() {", "	if true {", []string{backupScenes}},
	{"BACKUP", "the cut does not wait for decisions under way", "actors/transaction/hold.go",
		"		if m.deciding() {\n			return\n", "		if m == nil {\n			return\n", []string{backupScenes}},
	{"BACKUP", "offsets are captured after the data", "actors/backup/cut.go",
		"{ return t.Internal && !transactionsTopic(t) }\nfunc dataTopic(t *cluster.Topic) bool         { return !t",
		"{ return !t.Internal && !transactionsTopic(t) }\nfunc dataTopic(t *cluster.Topic) bool { return t",
		[]string{backupScenes}},
	{"BACKUP", "a new coordinator's position counts as held", "actors/backup/worker.go",
		"if f.Hold > 0 && (!held ||", "if f.Hold < 0 && (!held ||", []string{backupScenes}},
	{"BACKUP", "a topic's name may pass to another during the cut", "actors/backup/cut.go",
		"old != nil && old.ID != t.ID", "old != nil && old.Name != t.Name", []string{backupUnits}},
	{"BACKUP", "retention deletes captured segments", "actors/replica/flush.go",
		"r.capture.keep(r.keepFrom(s), r.log.segments)", "r.keepFrom(s)", []string{backupScenes}},
	{"BACKUP", "compaction passes the captured position", "actors/replica/clean.go",
		"r.capture.pins() || ", "", []string{backupScenes}},
	{"BACKUP", "pieces are reused after a compaction", "actors/backup/plan.go",
		" || outdated(earlier, now.End, segments)", "", []string{backupUnits}},
	{"BACKUP", "pieces of another history are reused", "actors/backup/upload.go",
		"if !p.continued {", "if false {", []string{backupScenes}},
	{"BACKUP", "lost packs are reused", "actors/backup/upload.go",
		"used: n, lost: true}", "used: n}", []string{backupScenes}},
	{"BACKUP", "a point is written although its marker is gone", "actors/backup/run.go",
		"			_, err = r.objects.Stat(ctx, restorepoint.PendingDir+r.id)\n", "", []string{backupScenes}},
	{"BACKUP", "the marker goes while the manifest may still appear", "actors/backup/run.go",
		"undecided = undecided || err != nil", "undecided = false", []string{backupScenes}},
	{"BACKUP", "the sweep ignores a point under way", "actors/restorepoint/needs.go",
		"if len(markers) > 0 {", "if len(markers) < 0 {", []string{backupUnits}},
	{"BACKUP", "the sweep misses a point that comes between its listings", "actors/restorepoint/needs.go",
		"	if !slices.Equal(first, ids) {\n", "	if ids = first; false {\n", []string{backupUnits}},
	{"BACKUP", "users' keys are stored in plain text", "actors/metadata/export.go",
		"	s.Users = nil\n", "", []string{backupSecrets}},
	{"BACKUP", "a point succeeds over vanished objects", "actors/backup/run.go",
		"range problems {", "range problems[:0] {", []string{backupScenes}},
	{"BACKUP", "a corrupt pack is reused after its verification", "actors/backup/coordinator.go",
		"r.full || c.verifier.reupload", "r.full || false", []string{backupScenes}},
	{"BACKUP", "partial points expire the last complete one", "actors/backup/retention.go",
		"m.Complete() && ", "", []string{backupUnits}},
	{"BACKUP", "a clock that jumps expires all points", "actors/backup/retention.go",
		"age > r.Retention && ", "", []string{backupUnits}},
	{"BACKUP", "points are ordered by time", "actors/restorepoint/history.go",
		"(a.sequence, b.sequence)", "(0, 0)", []string{backupUnits}},
	{"BACKUP", "a lost manifest counts as deleted", "actors/restorepoint/manifest.go",
		"{CopiesDir, PointsDir}", "{PointsDir}", []string{backupUnits}},
}
