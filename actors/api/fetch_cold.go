package api

import (
	"slices"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// readCold trims the response to its limit, serving partitions in order, and has segment readers read
// what is not in memory.
func (f *fetchCall) readCold() {
	f.done = true
	total := 0
	// One fetch gets at most a quarter of what is left, so that slow clients do not use up everything.
	share := max(maxColdBytes-f.Client.Shared.coldBytes.Load(), 0) / 4
	var cold []*fetchPart
	for _, p := range f.parts {
		switch {
		case p.code != kerror.None || p.reply == nil:
		case p.reply.Cold != nil && len(p.batches) == 0:
			r := *p.reply.Cold
			r.MaxBytes = min(max(f.limit-total, 0), r.MaxBytes, int(share-f.cold))
			r.MinOne = total == 0
			if r.MaxBytes == 0 && !r.MinOne {
				continue
			}
			if !take(&f.Client.Shared.coldBytes, int64(r.MaxBytes), maxColdBytes) {
				if total > 0 {
					continue
				}
				r.MaxBytes = 0
			}
			f.cold += int64(r.MaxBytes)
			f.Client.cold += int64(r.MaxBytes)
			total += max(r.MaxBytes, 1)
			p.reply.Cold = &r
			cold = append(cold, p)
		default:
			total = p.trim(total, f.limit)
		}
	}
	then := f.answer
	if len(cold) > 0 {
		then = f.coldDone
	}
	arrived := gather(len(cold), then)
	for _, p := range cold {
		f.Ask(f.Client.Node.SegmentReader, func(r message.ReplyTo) any { return &message.ReadCold{ReplyTo: r, Range: *p.reply.Cold} }, func(reply any) {
			held := f.coldRead(p, reply)
			f.giveBack(int64(p.reply.Cold.MaxBytes - held))
			arrived()
		})
	}
}

// coldDone is called once the segments have been read. If they had no records, the fetch goes on and
// waits for the other partitions. Compaction leaves holes in the log, and a client whose offset is in a
// hole that ends at an open transaction would otherwise fetch again at once, over and over.
func (f *fetchCall) coldDone() {
	left := f.deadline - f.Monotonic()
	news := slices.ContainsFunc(f.parts, func(p *fetchPart) bool {
		return p.code != kerror.None && p.part != nil || p.preferred != kafka.NoNode || p.size > 0 || p.reply != nil && p.reply.DivergingEpoch != kafka.NoLeaderEpoch
	})
	if news || left <= 0 || f.req.MinBytes <= 0 {
		f.answer()
		return
	}
	for _, p := range f.parts {
		if p.reply != nil && p.reply.Cold != nil && p.reply.Cold.MinOne {
			p.hole, p.reply.Cold = true, nil
		}
	}
	f.done = false
	f.ask(0)
}

// giveBack returns n charged bytes that were not needed. n is negative if a single batch, or the buffer of a
// read, was larger than its charge.
func (f *fetchCall) giveBack(n int64) {
	f.Client.Shared.coldBytes.Add(-n)
	f.Client.cold -= n
	f.cold -= n
}

// trim drops the batches that exceed the limit, given the total size of what the response has already,
// and returns the new total. The first batch of a response always stays (KIP-74).
func (p *fetchPart) trim(total, limit int) int {
	keep := 0
	p.size = 0
	for _, b := range p.batches {
		if total > 0 && total+len(b) > limit {
			break
		}
		total += len(b)
		p.size += len(b)
		keep++
	}
	p.batches = p.batches[:keep]
	return total
}

// coldRead takes a segment reader's reply, and returns how many bytes of memory it holds.
func (f *fetchCall) coldRead(p *fetchPart, reply any) (held int) {
	r, ok := reply.(*message.ColdRead)
	switch {
	case !ok, r.Err != nil:
		// This includes timeouts: on REQUEST_TIMED_OUT, consumers would fail instead of retrying.
		p.code = kerror.KafkaStorageError
	default:
		if p.batches = r.Batches; r.Free != nil {
			f.free = append(f.free, r.Free)
		}
		for _, b := range r.Batches {
			p.size += len(b)
		}
		if n := len(r.Batches); n > 0 {
			p.aborted = message.MergeAborted(p.aborted, r.Aborted, nextOffset(r.Batches[n-1]))
		}
		held = max(p.size, r.Held)
	}
	return held
}
