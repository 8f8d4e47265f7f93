package e2e

func init() {
	for name, test := range map[string]string{
		"remote.fetch.cache.bytes":                           "actors/remoteio.TestCacheIsBounded",
		"remote.fetch.max.wait.ms":                           "actors/api.TestFetchWaitsForDownloads",
		"remote.list.offsets.request.timeout.ms":             "actors/remoteio.TestSearchTimesOut",
		"remote.log.manager.fetch.max.bytes.per.second":      "actors/remoteio.TestRateLimit",
		"remote.log.manager.fetch.quota.window.num":          "actors/remoteio.TestRateLimit",
		"remote.log.manager.fetch.quota.window.size.seconds": "actors/remoteio.TestRateLimit",
	} {
		proofs[name] = proof{elsewhere: test}
	}
}
