package budget

import "testing"

func TestSharesAddUp(t *testing.T) {
	const peers = 2
	for memory := int64(256 << 20); memory <= 1<<40; memory *= 2 {
		b := Budget{Bytes: memory}
		// The backlog includes proposed batches up to b.Backlog(), which is all that acks=all lets in.
		faults := b.Partitions() + b.Requests() + 2*b.Backlog() + b.Kept() + b.PeerQueues() + peers*b.PeerFrames() + 2*b.Copies()
		start := b.Partitions() + 2*b.Backlog() + 64<<20 // a log file of a larger node
		if faults > b.Heap() || start > b.Heap() {
			t.Errorf("%s: faults take %s and a start %s, of %s", Size(memory), Size(faults), Size(start), Size(b.Heap()))
		}
		// With acks=1, lagging followers fill all of Proposed. That may need the backstop.
		if shedding := faults - b.Backlog() - b.Kept() + b.Proposed(); shedding > memory/10*9 {
			t.Errorf("%s: faults take %s with acks=1", Size(memory), Size(shedding))
		}
		if sockets := memory - b.Heap(); sockets < memory/6 {
			t.Errorf("%s: %s are left for socket buffers", Size(memory), Size(sockets))
		}

		clients := b.Proposed() + b.Responses() + b.Sessions() + b.Groups() + b.Producers() + b.TransactionalIDs() +
			b.TransactionPartitions() + b.Configs() + b.Requests() // the last for decoding and decompression
		background := b.Compaction() + b.LogFile() + b.LogFile()/2 + 2*b.Transfers() + 16<<20 // with rewrites, the journal and backups
		features := 2*b.DeadLetters() + b.Schemas() + b.SchemaCache() + 3*b.SchemaRequests() + b.ValidationCopies() +
			b.Console() + 2*b.RESTProxy() + b.RemoteCache() + b.Tables() + b.Mirrors() + b.Transit()
		percent := 100 * (faults + clients + background + features) / memory
		t.Logf("%s: faults %d %%, all shares %d %%", Size(memory), 100*faults/memory, percent)
		if percent > 240 {
			t.Errorf("%s: memory is more overcommitted than the manual says", Size(memory))
		}
	}
}

func TestWithFiles(t *testing.T) {
	for _, c := range []struct{ memory, size, cgroup, files, process int64 }{ // in MiB
		{256, 4096, 256, 96, 160},
		{1024, 64, 1024, 64, 960},
		{8192, 16384, 8192, 6144, 2048},
		{256, 4096, 1024, 768, 256},
	} {
		plain := Budget{Bytes: c.memory << 20}
		b, files := plain.WithFiles(c.size<<20, c.cgroup<<20)
		if files != c.files<<20 || b.process() != c.process<<20 || b.MaxReplicas() != plain.MaxReplicas() {
			t.Errorf("%+v: %s for files, %s for the process", c, Size(files), Size(b.process()))
		}
		small := Budget{Bytes: b.process()}
		buffers := func(b Budget) int64 { return b.Requests() + b.Responses() + b.Proposed() + b.Copies() + b.Compaction() }
		if buffers(b) != buffers(small) || b.OneRequest() != plain.OneRequest() {
			t.Errorf("%+v: %s for buffers, %s for one request", c, Size(buffers(b)), Size(b.OneRequest()))
		}
	}
}

func TestPressureEndsLowerThanItBegins(t *testing.T) {
	b, p := Budget{Bytes: 125}, NoPressure
	for _, step := range []struct {
		live int64
		want Pressure
	}{{84, NoPressure}, {85, Shedding}, {94, Shedding}, {95, Throttling}, {90, Throttling}, {75, Shedding}, {74, NoPressure}} {
		p = b.PressureAt(step.live, p)
		if p != step.want {
			t.Errorf("pressure %d at %d %%, want %d", p, step.live, step.want)
		}
	}
}
