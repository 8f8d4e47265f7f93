package budget

import (
	"fmt"
	"math"
)

// DefaultMemory is the memory of a node without a configured or detected limit, such as one in a test or a simulation.
const DefaultMemory = 8 << 30

// Setting is the broker config that overrides the memory that a node detects.
const Setting = "node.memory.bytes"

// Remedy tells an operator how to raise the limits, for messages. The memory limit is read only at the start.
const Remedy = "restart the node with more memory (cgroup limit, GOMEMLIMIT or " + Setting + ")"

// wholeMachine is the Source of a node without a memory limit.
const wholeMachine = "physical memory"

// Budget is the memory of one node. The zero value has DefaultMemory.
type Budget struct {
	// Bytes is what the whole process may use.
	Bytes int64
	// Source says where Bytes comes from, for the log.
	Source string
	// Files is the part of Bytes that a data directory in memory may take; see WithFiles.
	Files int64
}

// Limits are the memory limits that a process finds. Zero means that a limit is not set.
type Limits struct {
	Setting int64 // node.memory.bytes
	Cgroup  int64
	Go      int64 // GOMEMLIMIT
	Machine int64 // physical memory
}

// Derive returns the budget for some limits: the setting if there is one, or else the lowest of the others.
// GOMEMLIMIT counts as four fifths of the process's memory; see Heap.
func Derive(l Limits) Budget {
	if l.Setting > 0 {
		return Budget{Bytes: l.Setting, Source: Setting}
	}
	var b Budget
	for _, c := range []Budget{
		{Bytes: l.Cgroup, Source: "cgroup"},
		{Bytes: min(l.Go, math.MaxInt64/2) / 4 * 5, Source: "GOMEMLIMIT"},
		{Bytes: l.Machine, Source: wholeMachine},
	} {
		if c.Bytes > 0 && (b.Bytes == 0 || c.Bytes < b.Bytes) {
			b = c
		}
	}
	if b.Bytes == 0 {
		return Budget{Bytes: DefaultMemory, Source: "default"}
	}
	return b
}

// Memory returns the bytes that the whole process may use.
func (b Budget) Memory() int64 {
	if b.Bytes <= 0 {
		return DefaultMemory
	}
	return b.Bytes
}

// WithFiles returns the budget of a node whose data directory is on a tmpfs of some size, which counts against the
// cgroup's limit, and the bytes that the files may take. The buffers for records shrink; the shares of optional features,
// and the limits on what clients send and create, do not.
func (b Budget) WithFiles(size, cgroup int64) (_ Budget, files int64) {
	process := min(b.Memory(), max(cgroup/4, min(cgroup/8*5, 512<<20)))
	files = min(size, cgroup-process)
	b.Files = max(0, b.Memory()+files-cgroup)
	return b, files
}

// process returns the memory that files leave.
func (b Budget) process() int64 { return b.Memory() - b.Files }

// Heap returns the soft limit for the Go runtime. The rest is for memory that the kernel holds for the process, above
// all socket buffers.
func (b Budget) Heap() int64 { return b.process() / 5 * 4 }

// Requests returns the bytes for requests that are being read or handled.
func (b Budget) Requests() int64 { return b.process() / 8 }

// OneRequest returns the bytes that a single request may need before it is refused. Files do not lower it.
func (b Budget) OneRequest() int64 { return b.Memory() / 8 }

// Responses returns the bytes for responses that are being built or sent.
func (b Budget) Responses() int64 { return b.process() / 16 }

// Sessions returns the bytes for fetch sessions and share sessions together.
func (b Budget) Sessions() int64 { return b.Memory() / 32 }

// Backlog returns the bytes of records that may wait for segments before producers are slowed down. They are
// stopped at twice as much.
func (b Budget) Backlog() int64 { return b.process() / 8 }

// Kept returns the bytes of records that stay in memory for followers after they were written to segments.
func (b Budget) Kept() int64 { return min(b.process()/16, max(b.process()/64, 256<<20)) }

// Proposed returns the bytes of batches that wait for a quorum on their leaders. It exceeds Requests, which holds
// back producers with acks=all before they reach this limit. From 256 MiB on, one partition can have its 63 MiB.
func (b Budget) Proposed() int64 { return max(b.Requests()/2*3, min(b.process()/32*9, 72<<20)) }

// PeerQueues returns the bytes that may wait to be sent to all peers. One peer may take half.
func (b Budget) PeerQueues() int64 { return min(b.process()/8, 128<<20) }

// PeerFrames returns the bytes of one peer's frames that are read and not yet copied by their replicas.
func (b Budget) PeerFrames() int64 { return b.process() / 32 }

// LogFile returns the size of a file of the write-ahead log. A start and a rewrite each hold one in memory.
func (b Budget) LogFile() int64 { return min(max(b.process()/16>>20, 2), 64) << 20 }

// Copies returns the bytes that replicas which copy segments may read ahead. The same amount may wait to be sent to
// peers.
func (b Budget) Copies() int64 { return min(b.process()/64, 128<<20) }

// Compaction returns the bytes for the key maps and buffers of all compactions, unless log.cleaner.dedupe.buffer.size is set.
func (b Budget) Compaction() int64 { return b.process() / 16 }

// Partitions returns the bytes for the fixed cost of partition replicas.
func (b Budget) Partitions() int64 { return b.Memory() / 8 }

// Groups returns the bytes for groups, their members and their offsets.
func (b Budget) Groups() int64 { return b.Memory() / 8 }

// Producers returns the bytes for the state of idempotent producers in all partitions.
func (b Budget) Producers() int64 { return b.Memory() / 16 }

// TransactionalIDs returns the bytes for transactional ids.
func (b Budget) TransactionalIDs() int64 { return b.Memory() / 128 * 3 }

// Ceiling returns the bytes of groups, of producer ids or of transactional ids beyond which even modest applications are
// refused. It does not shrink with a loan, and is about twice the highest limit, to allow for a failover.
func (b Budget) Ceiling() int64 { return b.Memory() / 3 }

// TransactionPartitions returns the bytes for the partitions of open transactions.
func (b Budget) TransactionPartitions() int64 { return b.Memory() / 128 }

// Configs returns the bytes for the configs of topics, groups and client metrics.
func (b Budget) Configs() int64 { return b.Memory() / 64 }

// DeadLetters returns the bytes for the dead letters that the node sends, and again for those that it receives.
func (b Budget) DeadLetters() int64 { return max(b.Memory()/128, 9<<20) }

// Schemas returns the bytes for the contents of the schema registry, on the node that leads it.
func (b Budget) Schemas() int64 { return b.Memory() / 16 }

// SchemaCache returns the bytes for the schemas that a node caches.
func (b Budget) SchemaCache() int64 { return min(b.Memory()/64, 64<<20) }

// SchemaRequests returns the bytes for requests to the schema registry that are under way.
func (b Budget) SchemaRequests() int64 { return min(max(b.Memory()/128, 8<<20), 64<<20) }

// ValidationCopies returns the bytes for batches that are validated in report mode.
func (b Budget) ValidationCopies() int64 { return min(b.Memory()/64, 64<<20) }

// ValidationWorkers returns how many batches may be validated at a time. The largest JSON record takes about 80 MiB.
func (b Budget) ValidationWorkers() int { return int(max(b.Memory()/(512<<20), 1)) }

// Console returns the bytes for records that the web console reads.
func (b Budget) Console() int64 { return min(b.Memory()/32, 32<<20) }

// RESTProxy returns the bytes for HTTP requests to the REST proxy. The same amount is available for the batches that
// proxies have passed to the node as a leader.
func (b Budget) RESTProxy() int64 { return min(b.Memory()/32, 256<<20) }

// RemoteCache returns the most that the cache of tiered data may have.
func (b Budget) RemoteCache() int64 { return b.Memory() / 16 }

// Mapped returns the bytes of files that may be mapped for consumers.
// Their pages belong to the page cache, not to the heap, but they count as resident. Sockets may pin as much by sending
// them without a copy.
func (b Budget) Mapped() int64 { return b.Memory() / 16 }

// FetchCache returns the bytes for copies of recent batches, given their setting. They are outside the heap, and get only
// what it would leave if it doubled, or reached the extent that GOGC allows. A node without a limit may share its machine,
// and so takes little.
func (b Budget) FetchCache(setting, liveHeap, heapExtent int64) int64 {
	const overhead = 128 << 20 // the collector's headroom, stacks and the executable
	share := b.Memory() / 5
	switch {
	case b.Files > 0: // the batches are in memory already
		return 0
	case setting >= 0:
		share = setting
	case b.Source == wholeMachine:
		share = min(b.Memory()/8, 1<<30)
	}
	return max(min(share, b.Memory()/3*2-max(2*liveHeap, heapExtent)-overhead), 0)
}

// Transfers returns the bytes for the parallel requests of uploads, backups and restores.
func (b Budget) Transfers() int64 { return min(b.Memory()/32, 128<<20) }

// Transit returns the bytes for appends on their way through the object store: queued, uploading and downloaded.
func (b Budget) Transit() int64 { return min(b.process()/16, 512<<20) }

// Tables returns the bytes for the files of Iceberg tables that are being written or merged.
func (b Budget) Tables() int64 { return b.Memory() / 16 }

// Mirrors returns the bytes for batches that cluster links have requested and not committed yet.
func (b Budget) Mirrors() int64 { return min(b.Memory()/16, 256<<20) }

// ReplicaBytes is the memory of an idle partition replica, including its metadata.
const ReplicaBytes = 6 << 10

// MaxReplicas returns the number of partition replicas beyond which the node is given no more.
func (b Budget) MaxReplicas() int { return int(b.Partitions() / ReplicaBytes) }

// MaxRunningReplicas returns how many replicas the node starts if it already has more than MaxReplicas. They
// then take half of its memory.
func (b Budget) MaxRunningReplicas() int { return 4 * b.MaxReplicas() }

// MaxClusterPartitions returns how many partitions the node's cluster may have. Every node holds the metadata of
// all of them, at about a sixteenth of the cost of a replica.
func (b Budget) MaxClusterPartitions() int { return 16 * b.MaxReplicas() }

// Size formats a number of bytes for messages.
func Size(bytes int64) string {
	switch {
	case bytes >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
	case bytes >= 1<<20:
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}
