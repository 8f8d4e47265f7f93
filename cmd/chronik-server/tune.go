package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"chronik/actors"
	"chronik/actors/replica"
)

// tuneRuntime tunes the Go runtime for a broker. The environment variables GOMAXPROCS, GOGC, GOMEMLIMIT
// and GODEBUG have precedence.
//
// In a container with a memory limit, garbage is collected more often when four fifths of it are in use.
// The rest is for threads' stacks and what the system does for the process.
//
// GOMAXPROCS is the number of CPUs and some more for the actors that write to disks: the runtime takes
// the processor from a thread in a blocking system call only after a while, in which requests would wait.
// With 4,000 batches of 16 KB a second on two CPUs, the median response takes 1.8 instead of 3.1 ms, for
// a tenth more CPU time, and a Java producer sends 8 to 20 % more. Three nodes that share two CPUs lose a
// tenth of their throughput.
//
// replicas returns how many the node has; it is called from another goroutine.
func tuneRuntime(replicas func() int64) {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + actors.DiskThreads)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		if limit, err := memlimit.FromCgroup(); err == nil {
			debug.SetMemoryLimit(int64(limit / 5 * 4))
		}
	}
	if !strings.Contains(os.Getenv("GODEBUG"), "memprofilerate") {
		runtime.MemProfileRate = sampleEvery
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(calmPercent)
		go spaceCollections(time.NewTicker(time.Second).C, replicas)
	}
}

// sampleEvery is how many bytes are allocated for each sample of the heap profile. Every batch is copied to the
// heap, and with Go's 512 KiB the samples took 1 % of a busy broker's CPU time.
const sampleEvery = 4 << 20

// flushBytes returns how much data a partition keeps in memory before it moves to segments, given the limit of
// memory: as much as usual, or less in a small container.
func flushBytes(limit int64) int64 { return min(max(limit/64, 1<<20), replica.UsualFlushBytes) }

const (
	// headroom is how many bytes a busy broker may allocate between two garbage collections.
	// Its live heap is small compared with what it allocates, so that it would otherwise collect all the
	// time, which took 15 % of the CPU time in user space.
	headroom = 64 << 20
	// leastLive is the least live heap for which GOGC is set; the runtime itself reckons with no less. It must not be
	// higher. One busy partition has between 4 and 16 MB, depending on when it last flushed, and if the heap's goal
	// follows that, the runtime keeps returning pages and fetching them again: 3,500 a second, for 5 % of the CPU time.
	leastLive = 4 << 20
	// A broker is busy if it has allocated busyFrom bytes in the last second, and calm after calmAfter
	// seconds in which it was not busy. Then its free memory is returned to the system.
	busyFrom  = 8 << 20
	calmAfter = 10
	// calmPercent is GOGC for a broker that starts or is not busy, growingPercent for one whose heap grows
	// by thousands of replicas. Objects that stay are scattered over the memory that is allocated between
	// two collections, and keep it in use: with Go's default, 10,000 replicas took 14 MB more.
	calmPercent    = 30
	growingPercent = 20
	// Beyond manyReplicas, collecting that often would be half of a start's CPU time.
	manyReplicas = 20_000
	manyPercent  = 60
	// The heap counts as growing for growsFor seconds after one in which growsFrom replicas were added: their
	// elections leave objects behind, too. Its size does not tell, since that goes up and down with the part
	// of the log that is in memory.
	growsFrom = 200
	growsFor  = 5
	// hugeFrom is how many bytes a broker must allocate in a second for its heap to be moved to huge pages.
	hugeFrom = 32 << 20
)

// collections is the state from which GOGC is decided.
type collections struct {
	allocated   uint64
	replicas    int64
	calm, grows int  // seconds since the broker was busy, and until the heap has ceased to grow
	roomy       bool // GOGC is that of busyPercent
}

// look returns the GOGC to set, 0 for no change, and whether to return memory to the system. It does the
// latter twice, since a sync.Pool frees its content only at the second collection.
func (c *collections) look(allocated, live uint64, replicas int64) (percent int, giveBack bool) {
	busy := allocated-c.allocated >= busyFrom
	if c.grows--; replicas-c.replicas >= growsFrom {
		c.grows = growsFor
	}
	c.allocated, c.replicas = allocated, replicas
	if c.calm++; busy || c.grows == growsFor {
		c.calm = 0
	}
	switch {
	case c.grows > 0:
		c.roomy = false
		if replicas > manyReplicas {
			return manyPercent, false
		}
		return growingPercent, false
	case busy:
		c.roomy = true
		return busyPercent(live), false
	case c.calm == calmAfter || c.calm == calmAfter+1:
		c.roomy = false
		return calmPercent, true
	}
	return 0, false
}

// busyPercent returns the GOGC that gives a live heap of some bytes its headroom.
func busyPercent(live uint64) int { return int(max(50, 100*headroom/max(live, leastLive))) }

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*int), func(c chan struct{}) { close(c) }, done)
	return done
}

// spaceCollections adjusts GOGC at each tick and, while the broker is busy, after each collection: within a second
// the live heap may grow many times, and its headroom would grow with it. A very busy broker's heap is also moved
// to huge pages.
func spaceCollections(ticks <-chan time.Time, replicas func() int64) {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var c collections
	huge := hugePagesAllowed()
	for collected := nextCollection(); ; {
		select {
		case <-collected:
			if collected = nextCollection(); c.roomy {
				metrics.Read(samples)
				debug.SetGCPercent(busyPercent(samples[1].Value.Uint64()))
			}
			continue
		case <-ticks:
		}
		metrics.Read(samples)
		if huge && samples[0].Value.Uint64()-c.allocated >= hugeFrom {
			collapseHeap()
		}
		percent, giveBack := c.look(samples[0].Value.Uint64(), samples[1].Value.Uint64(), replicas())
		if percent > 0 {
			debug.SetGCPercent(percent)
		}
		if giveBack {
			debug.FreeOSMemory()
		}
	}
}

// Where the time goes: CPU time per batch of a single broker, on two CPUs that it shares with its clients:
//
//	batches of 1 KB, 16 connections   22 µs   system calls 41 % (sockets 13, log 14, threads waking each
//	                                          other 12), connections and APIs 17 %, replicas and Raft 15 %,
//	                                          memory 12 %
//	batches of 64 KB                 125 µs   copying 35 % (19 into the log's aligned buffer, 14 in the Raft
//	                                          library, which clones proposals), system calls 16 %,
//	                                          checksums 14 %
//	5 batches of 16 KB in flight     100 µs   two fifths for threads that sleep and wake
//
// In the last case a response takes 0.65 ms: 0.5 ms for the log's round, of which the disk takes 0.18 ms.
//
// These changes did not improve it:
//
//   - one, three or four log rounds under way instead of two
//   - one processor for Go code: a fifth less CPU time, but slower responses
//   - shorter time slices and a higher priority for the broker's threads
//   - separate goroutines and threads for those who wait for the disk
//   - building the server with a profile of the same load (PGO)
//   - writing and syncing a round with one system call (RWF_DSYNC), on a disk that has no forced unit access
//   - running the WAL writer before all other actors, or limiting the size of its rounds
//   - goroutines that are used again for rounds and responses; huge pages for the heap
//
// The Java producer with one partition is such a client. Two builds that lose data show how much the disk has
// to give it: 14 % without any write to segments, and 19 % without the log's sync (16 alternating rounds, ±4 %).
// Its throughput varies widely: on a shared host, one build gave it between 50 and 90 MB/s within half an hour.
//
// Each round waits for the disk twice, once for the data and once for the device's cache. Where each wait
// takes 0.2 ms, such a client would send twice as much if the log were in memory. The Raft library's clone
// could be avoided if replicas kept the frames that clients sent, provided that most of a frame is the
// batch.
//
// The Go runtime's monitoring of its threads used to take another sixth. It takes nothing since the process
// lets the system wake its threads up to a millisecond late; since then it also makes no difference how a
// thread enters a system call. See timerSlack.
//
// Where a shared host changes the speed by a third within seconds, alternating runs cannot show a gain of 5 %. A
// server that switches each change on and off at random every 40 ms can, to ±1.5 % in 20 s. That gave, for batches
// of 16 KB over 100 partitions on a disk that syncs 2 GB/s:
//
//	+9 %   a second worker while actors queue up (taken: see pool in package actors)
//	+4 %   up to four of them (taken)
//	+4 %   no small round of the log beside a large one (taken: see package walwriter)
//	+6 %   no manifests and no syncs of segments at all, which loses data
//	+2 %   the log's checksum derived from those of the batches; but then a batch that is damaged in memory
//	       would make the whole log unreadable
//	+2 %   workers that linger after a rush (taken); longer than one turn of the other threads gives no more
//	+1 %   each, to ±0.5 %: a batch is read into the cache before the log's checksum (taken), frames stay in
//	       the socket's buffer (taken), segments are written in pieces of 512 KB, goroutines are used again
//	none   six processors, responses written by the workers, fewer syncs at a time, threads pinned to CPUs,
//	       reads of 256 KB from sockets, a replica's flush without a message to itself, a worker that
//	       moves to the other CPU when two share one
//
// What cannot be switched within a process, such as the heap's pages, can be compared to ±2 % in a minute: each build has
// its own client, and they take turns of 150 ms, by SIGSTOP and SIGCONT.
//
// The Java producer gets 4 % more if one goroutine reads a request, runs the actors, writes the log and responds, and
// nothing from any part of that alone. It was not taken: a socket would go unread while the disk stalls.
//
// A batch that is alone in its Ready allocates some 80 objects, half of them in the Raft library. With batches of
// 1 KB, 20 objects fewer gave 6 % more throughput, and with 16 KB 3 % (alternating runs, ±2 %).
//
// SCHED_BATCH, with which a thread that wakes up preempts nobody, saves a quarter of the CPU time beside a Java
// producer on the same CPUs. Its throughput is no higher for that, and its responses come later.
