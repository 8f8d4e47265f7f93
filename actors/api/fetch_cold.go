package api

import (
	"math"
	"slices"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// saturatedRead is the number of bytes after which a fetch starts no further read on a saturated disk. Its reads are queued
// together, and commits wait behind them.
const saturatedRead = 4 << 20

// readCold trims the response to its limit, serving partitions in order, and has segment readers read
// what is not in memory.
func (f *fetchCall) readCold() {
	f.done = true
	slices.SortStableFunc(f.parts, byRank)
	f.reportRemoteErrors()
	room, mapped := f.Client.pacedRoom(), f.Client.mayMap()
	first := slices.IndexFunc(f.parts, (*fetchPart).hasRecords)
	if first >= 0 && (room <= 0 || !f.firstBatchFits(f.parts[first])) {
		f.awaitMemory()
		return
	}
	limit := min(f.limit, room)
	total, hot := 0, 0 // total assumes that segments have all that is asked of them
	var cold []*fetchPart
	diskRoom := math.MaxInt
	saturated := slices.ContainsFunc(f.parts, (*fetchPart).onDisk) && f.Client.Node.Background.Saturated(f.Monotonic())
	if saturated {
		diskRoom = saturatedRead
	}
	for _, p := range f.parts {
		p.maxFirst = 0
		switch {
		case !p.hasRecords(), p.onDisk() && diskRoom <= 0:
		case len(p.batches) == 0:
			if p.readBytes, p.first = min(max(limit-total, 0), p.mostToRead()), total == 0; p.readBytes == 0 && !p.first {
				continue
			}
			if p.reserved = int64(p.readBytes); p.first {
				p.reserved = max(p.reserved, f.reserveFirst(p))
			}
			f.giveBack(-p.reserved)
			total += max(p.readBytes, 1)
			if p.onDisk() {
				diskRoom -= max(min(p.readBytes, int(p.reply.Cold.Estimate)), background.RequestBytes)
			}
			cold = append(cold, p)
		default:
			p.trim(limit-total, hot == 0)
			total, hot = total+p.size, hot+p.size
		}
	}
	f.planned = total
	f.giveBack(-int64(hot))
	then := f.answer
	if len(cold) > 0 {
		then = f.coldDone
	}
	arrived := gather(len(cold), then)
	paced := len(cold) > 0 && f.Client.lag.gaining(f.Monotonic(), cold)
	for _, p := range cold {
		p.paced = paced || saturated
		p.mapped = mapped
		reader := f.Client.Node.SegmentReader
		if p.remote == remoteReady {
			reader = f.Client.Node.RemoteReader
		}
		askFor(f.Call, reader, p.read, func(r *message.ColdRead, ok bool) {
			held := f.coldRead(p, r, ok)
			f.giveBack(p.reserved - int64(held))
			arrived()
		})
	}
}

// mostToRead returns how many bytes a read from segments or the object store may return.
func (p *fetchPart) mostToRead() int {
	if p.remote == remoteReady {
		return max(p.want.maxBytes, 0)
	}
	return p.reply.Cold.MaxBytes
}

// read returns the message for the segment reader or the remote reader.
func (p *fetchPart) read(to message.ReplyTo) any {
	if p.remote == remoteReady {
		return &message.ReadRemote{ReplyTo: to, Range: *p.reply.Remote, MaxBytes: p.readBytes, MinOne: p.first}
	}
	r := *p.reply.Cold
	r.MaxBytes, r.MinOne, r.MaxFirst = p.readBytes, p.first, p.maxFirst
	return &message.ReadCold{ReplyTo: to, Range: r, Paced: p.paced, Mapped: p.mapped}
}

// hasRecords reports whether the replica has sent batches, or named a range that can be read at once.
func (p *fetchPart) hasRecords() bool {
	return p.code == kerror.None && p.reply != nil && (len(p.batches) > 0 || p.reply.Cold != nil || p.remote == remoteReady)
}

// onDisk reports whether the records have to be read from local segments.
func (p *fetchPart) onDisk() bool {
	return p.hasRecords() && len(p.batches) == 0 && p.remote != remoteReady
}

// firstBatchFits reports whether there is memory for a partition's first batch, as far as its size is known.
func (f *fetchCall) firstBatchFits(p *fetchPart) bool {
	if len(p.batches) > 0 {
		return f.Client.Shared.batchFits(int64(len(p.batches[0])))
	}
	return !p.large || f.Client.Shared.batchFits(f.largestBatch(p))
}

// reserveFirst returns the bytes to reserve for the response's first batch. While a large one would not fit, it limits the
// read to small ones.
func (f *fetchCall) reserveFirst(p *fetchPart) int64 {
	size := f.largestBatch(p)
	if !p.onDisk() || f.Client.Shared.batchFits(size) {
		return size
	}
	p.maxFirst = largeBatch
	return largeBatch / 2 // what largestBatch reserves for a batch below largeBatch
}

// largestBatch returns the bytes to reserve for a read that returns a batch of any size, in whole MiB.
func (f *fetchCall) largestBatch(p *fetchPart) int64 {
	size := int64(f.Client.topicConfig(f.im, p.topic).MaxMessageBytes)
	return min(size>>20<<20, f.Client.Shared.Budget.Responses()/8)
}

// awaitMemory tries readCold again soon, and in the end answers without records.
func (f *fetchCall) awaitMemory() {
	if f.starved < memoryTimeout {
		f.starved += memoryBackoff
		f.After(memoryBackoff, f.readCold)
		return
	}
	for _, p := range f.parts {
		p.trim(0, false)
	}
	f.answer()
}

// coldDone is called once the segments have been read. If they had no records, the fetch goes on and
// waits for the other partitions. Compaction leaves holes in the log, and a client whose offset is in a
// hole that ends at an open transaction would otherwise fetch again at once, over and over.
func (f *fetchCall) coldDone() {
	total := 0
	for _, p := range f.parts { // only now is it known which batch is the first, and how large it is
		p.trim(f.limit-total, total == 0)
		total += p.size
	}
	// An empty read that was limited to small batches does not prove a hole.
	limited := slices.IndexFunc(f.parts, func(p *fetchPart) bool { return p.maxFirst > 0 && p.hasRecords() })
	if limited >= 0 && total == 0 {
		f.parts[limited].large = true
		f.awaitMemory()
		return
	}
	left := f.deadline - f.Monotonic()
	news := slices.ContainsFunc(f.parts, func(p *fetchPart) bool {
		return p.code != kerror.None && p.part != nil || p.preferred != kafka.NoNode || p.size > 0 || p.reply != nil && p.reply.DivergingEpoch != kafka.NoLeaderEpoch
	})
	if news || left <= 0 || f.req.MinBytes <= 0 {
		f.answer()
		return
	}
	for _, p := range f.parts {
		if p.first {
			p.hole, p.first, p.reply.Cold, p.remote = true, false, nil, notRemote
		}
		p.summaries = nil
	}
	f.done = false
	f.adopt()
	f.ask(0)
}

// giveBack returns n charged bytes that were not needed. n is negative if a single batch, or the buffer of a
// read, was larger than its charge.
func (f *fetchCall) giveBack(n int64) {
	f.Client.charge(-n)
	f.cold -= n
}

// trim drops the batches that exceed the room in the response, or the partition's own limit. Only the first batch
// of a response always stays (KIP-74).
func (p *fetchPart) trim(room int, first bool) {
	keep, limit := 0, min(room, p.want.maxBytes)
	p.size = 0
	for _, b := range p.batches {
		if p.size+len(b) > limit && (keep > 0 || !first) {
			break
		}
		p.size += len(b)
		keep++
	}
	clear(p.batches[keep:])
	p.batches = p.batches[:keep]
}

// end returns the offset after the batches, of which there must be some.
func (p *fetchPart) end() kafka.Offset {
	last := len(p.batches) - 1
	if p.summaries != nil {
		return p.summaries[last].End
	}
	return nextOffset(p.batches[last])
}

// coldRead takes a segment reader's reply, and returns how many bytes of memory it holds.
func (f *fetchCall) coldRead(p *fetchPart, r *message.ColdRead, ok bool) (held int) {
	if ok && r.Free != nil {
		f.free = append(f.free, r.Free)
	}
	switch {
	case !ok, r.Err != nil:
		// This includes timeouts: on REQUEST_TIMED_OUT, consumers would fail instead of retrying.
		p.code = kerror.KafkaStorageError
	case r.Pending: // evicted meanwhile, or other readers have used up the rate
		p.remote, p.first = remotePending, false
	default:
		p.batches, p.summaries = r.Batches, r.Summaries
		for _, b := range r.Batches {
			p.size += len(b)
		}
		if len(r.Batches) > 0 {
			p.aborted = message.MergeAborted(p.aborted, r.Aborted, p.end())
		}
		held = max(p.size, r.Held)
	}
	return held
}
