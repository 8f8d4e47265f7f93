package main

// previewMutants make a preview understate a deletion, or reveal a topic.
var previewMutants = []mutant{
	{"LOG", "a preview ignores the open segment", "actors/replica/preview.go",
		"v.log.end.OpenBytes > 0 &&", "v.log.end.OpenBytes < 0 &&",
		[]string{"-count=1 -run TestPreviewMatchesRetention ./actors/replica/simtest"}},
	{"LOG", "a preview takes a partition without a leader for empty", "cmd/chronik-server/admin/deletion_preview.go",
		"len(t.counted) >= t.Affected", "len(t.counted) >= 0",
		[]string{"-count=1 -run TestUncountedPartitions ./cmd/chronik-server/admin"}},
	{"LOG", "a preview counts a topic that the caller may not describe", "actors/api/admin_preview.go",
		"return g.SeesTopic(name)", "return true", []string{"-count=1 -run TestPreviewShowsOnly ./actors/api"}},
}
