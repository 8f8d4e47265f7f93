package main

var (
	objectTests       = []string{"-count=1 ./wal/remote"}
	remoteReaderTests = []string{"-count=1 ./actors/objectstore/remoteio"}
	remoteFetchTests  = []string{"-count=1 -run Download|TestLocalPartitionsDoNotWait ./actors/api"}
	remotePlanTests   = []string{"-count=1 -run TestOffsetsAcrossTheSeam|TestSearchWhileTheSegment ./actors/replica/..."}
)

// remoteMutants serve wrong tiered data, skip some, or let it starve other readers.
var remoteMutants = []mutant{
	{"remote", "a downloaded block is not verified", "wal/remote/chunk.go",
		"!k.verify(c.content(k)) {", "k.bytes == 0 {", objectTests},
	{"remote", "a downloaded index is not verified", "wal/remote/index.go",
		" || hashOf(b) != o.Hash {", " {", objectTests},
	{"remote", "a downloaded page is not verified", "wal/remote/page.go",
		"if hashOf(b) != o.Hash {", "if len(b) == 0 {", objectTests},
	{"remote", "a corrupt segment is uploaded", "wal/remote/upload.go",
		"!k.verify(s.buffer) {", "len(s.buffer) == 0 {", objectTests},
	{"remote", "an object lacks transactions that are aborted in later segments", "wal/remote/upload.go",
		"st.Segments[i:], u.Object.Base", "st.Segments[i:i+1], u.Object.Base", objectTests},
	{"remote", "a read skips offsets that no object has", "actors/objectstore/remoteio/read.go",
		"if o.Base > offset {", "if o.Base < 0 {", remoteReaderTests},
	{"remote", "read_committed is not told of aborted transactions", "actors/objectstore/remoteio/read.go",
		"if c.ReadCommitted && from > begin {", "if c.ReadCommitted && from < begin {", remoteReaderTests},
	{"remote", "the cache never evicts what was read to its end", "actors/objectstore/remoteio/cache.go",
		"[...]state{spent, active}", "[...]state{active}", remoteReaderTests},
	{"remote", "a failed download is not reported to the consumer", "actors/api/fetch_cold.go",
		"	f.reportRemoteErrors()\n", "", remoteFetchTests},
	{"remote", "a search skips a segment that was deleted under it", "actors/replica/offsets.go",
		"case m.Offset < 0 && !l.remote &&", "case m.Offset < -1 && !l.remote &&", remotePlanTests},
}
