package vfs

import (
	"sync"
	"time"
)

// Volume holds the limits of a network block device. A zero rate is unlimited.
type Volume struct {
	Requests int64 // per second
	Bytes    int64 // per second
	Latency  time.Duration
	// JournalWrites is how many further writes, one after the other, a sync takes after the first write to a block from
	// Reserve: 2 on ext4 with a journal, and 1 on XFS.
	JournalWrites int
}

// GP3 has the baseline performance of an Amazon EBS gp3 volume with ext4.
var GP3 = Volume{Requests: 3000, Bytes: 125_000_000, Latency: time.Millisecond, JournalWrites: 2}

const (
	// maxRequest is the largest transfer that counts as one request.
	maxRequest = 256 << 10
	// modelPage is the unit of the model's page cache, the same on every machine.
	modelPage = 4 << 10
	// cachePages gives that cache 32 to 64 MiB, so that small data sets miss it as large ones miss a real one.
	cachePages = 32 << 20 / modelPage
)

// VolumeUsage counts what a Device has served.
type VolumeUsage struct {
	Reads, Writes           int64 // requests
	ReadBytes, WrittenBytes int64
	Busy                    time.Duration
}

// Step is a part of a file operation. It starts at a monotonic time, and returns how long its caller is blocked.
type Step func(now time.Duration) time.Duration

// Device models a Volume as one FIFO queue for reads and writes, behind a small page cache. A transfer occupies the queue
// for its requests or its bytes, whichever take longer; latencies overlap. It is safe for concurrent use.
type Device struct {
	limits Volume
	run    func(Step)

	mu           sync.Mutex
	idleAt       time.Duration
	usage        VolumeUsage
	recent, aged map[page]*transfer // the two halves of the page cache
	overlapping  bool               // see overlap
	deferred     []*transfer
}

type page struct {
	file   string
	number int64
}

// transfer is one or more requests that are submitted together.
type transfer struct{ doneAt time.Duration }

// NewDevice returns an idle device. run takes the steps of each caller in order: a real process sleeps in it, and a
// simulation replays them in virtual time.
func NewDevice(limits Volume, run func(Step)) *Device {
	return &Device{limits: limits, run: run, recent: map[page]*transfer{}}
}

// Usage returns the totals so far.
func (d *Device) Usage() VolumeUsage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.usage
}

func serviceTime(amount, perSecond int64) time.Duration {
	if perSecond == 0 {
		return 0
	}
	return time.Duration(float64(amount) / float64(perSecond) * float64(time.Second))
}

// submit queues a transfer of some extents without waiting for it.
func (d *Device) submit(t *transfer, op Op, extents, bytes int64) *transfer {
	requests := max(extents, (bytes+maxRequest-1)/maxRequest)
	busy := max(serviceTime(requests, d.limits.Requests), serviceTime(bytes, d.limits.Bytes))
	d.run(func(now time.Duration) time.Duration {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.idleAt = max(d.idleAt, now) + busy
		t.doneAt = d.idleAt + d.limits.Latency
		d.usage.Busy += busy
		if op == OpRead {
			d.usage.Reads += requests
			d.usage.ReadBytes += bytes
		} else {
			d.usage.Writes += requests
			d.usage.WrittenBytes += bytes
		}
		return 0
	})
	return t
}

// await blocks the caller until the transfers are complete.
func (d *Device) await(transfers ...*transfer) {
	if d.overlapping {
		d.deferred = append(d.deferred, transfers...)
		return
	}
	d.run(func(now time.Duration) (wait time.Duration) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, t := range transfers {
			wait = max(wait, t.doneAt-now)
		}
		return wait
	})
}

// overlap treats the operations until the call of end as concurrent. It is only for a device with a single goroutine.
func (d *Device) overlap() (end func()) {
	outer := d.overlapping
	d.overlapping = true
	return func() {
		transfers := d.deferred
		d.overlapping, d.deferred = outer, nil
		d.await(transfers...)
	}
}

// writeThrough writes one extent past the page cache, a staging buffer at a time.
func (d *Device) writeThrough(bytes int64) {
	for ; bytes > 0; bytes -= stagingSize {
		d.await(d.submit(&transfer{}, OpWrite, 1, min(bytes, stagingSize)))
	}
}

// load requests the pages of a range that the cache lacks, and returns the transfers that the range depends on.
func (d *Device) load(file string, offset, length int64) []*transfer {
	t := &transfer{}
	transfers, extents, bytes := d.fill(t, file, offset, length)
	if bytes > 0 {
		d.submit(t, OpRead, extents, bytes)
	}
	return transfers
}

// fill caches a range, with t as the source of the missing pages. It returns all its sources, and the amount missing.
func (d *Device) fill(t *transfer, file string, offset, length int64) (sources []*transfer, extents, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var previous *transfer
	for n := offset / modelPage; n*modelPage < offset+length; n++ {
		source := d.lookup(page{file, n})
		if source == nil {
			source = t
			bytes += modelPage
		}
		if source != previous {
			sources = append(sources, source)
			if source == t {
				extents++
			}
		}
		previous = source
		if len(d.recent) == cachePages {
			d.aged, d.recent = d.recent, make(map[page]*transfer, cachePages)
		}
		d.recent[page{file, n}] = source
	}
	return sources, extents, bytes
}

func (d *Device) lookup(p page) *transfer {
	if t := d.recent[p]; t != nil {
		return t
	}
	return d.aged[p]
}

func (d *Device) resident(file string, offset, length int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for n := offset / modelPage; n*modelPage < offset+length; n++ {
		if d.lookup(page{file, n}) == nil {
			return false
		}
	}
	return true
}
