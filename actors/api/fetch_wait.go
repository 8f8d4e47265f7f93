package api

import (
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// A response may have no records of a partition although its log has some from the offset on:
//
//   - none of them is below the high watermark or, for read_committed, below the last stable offset
//   - earlier partitions of the request have used up the limit of the response, or all clients together the
//     memory for responses (response_memory.go)
//   - its next batch exceeds the partition's limit, and an earlier partition has records
//   - its next batch is large, and memory for responses is short (batchFits)
//   - the response names a preferred replica or a diverging epoch instead
//   - its records are in the object store and not downloaded yet, or exceed the rate limit (fetch_remote.go)
//   - compaction has removed all records from the offset up to where the client may read (coldDone)
//
// An incremental response (KIP-227) omits partitions that have no records and have not changed.

// enough reports whether there is no reason to wait any longer: there is an error, a diverging epoch or a
// preferred replica to report, data must be read from segments, or MinBytes are there. As in Apache
// Kafka, unknown partitions do not end the wait, unless there are no others.
func (f *fetchCall) enough() bool {
	size, asked, least := 0, f.idleParts(), int(f.req.MinBytes)
	for _, p := range f.parts {
		switch {
		case p.part == nil:
			// Clients fetch it again at once. Without a wait they would do so in a tight loop until the
			// topic is there.
			continue
		case p.code != kerror.None, p.preferred != kafka.NoNode:
			return true
		case p.reply != nil && (p.reply.Cold != nil || p.reply.DivergingEpoch != kafka.NoLeaderEpoch):
			return true
		case p.remote == remoteReady:
			return true
		case p.remote == remotePending, p.remote == remoteFailed:
			least = max(least, 1)
		}
		asked++
		if size += p.size; p.full {
			// As in Apache Kafka, batches that do not fit count up to the partition's limit.
			size += max(p.want.maxBytes-p.size, 0)
		}
	}
	// A response cannot hold more than the limit, so there is no use in waiting for more.
	return asked == 0 || size >= min(least, f.limit)
}

// woken handles the reply to a parked fetch. It ends the wait if there is enough, or asks the replica
// again.
func (f *fetchCall) woken(p *fetchPart) {
	if f.ending != 0 {
		return
	}
	if f.enough() || f.size() >= f.limit || p.reply == nil || p.reply.Crowded || f.deadline <= f.Monotonic() {
		f.finishSoon()
		return
	}
	if p.full || p.remote != notRemote || p.size >= p.want.maxBytes {
		return // the other partitions may still add data
	}
	f.waiting++
	f.askReplica(p, f.deadline-f.Monotonic()+grace)
}

func (f *fetchCall) size() (n int) {
	for _, p := range f.parts {
		n += p.size
	}
	return n
}

// finishSoon ends the wait after the replies that are already in the mailbox. A round of the log commits records of
// many partitions at once, and those that miss this response would cost another fetch.
func (f *fetchCall) finishSoon() {
	if f.idleParts() == 0 {
		f.finishWait()
		return
	}
	f.ending = askWithin(f.Call, Patience, f.host.Self(), func(r message.ReplyTo) any {
		return &message.Answered{Token: r.Token}
	}, func(*message.Answered, bool) { f.finishWait() })
}

// finishWait cancels the fetches that are still parked, and continues with the data that is there.
func (f *fetchCall) finishWait() {
	if f.done {
		return
	}
	f.parked = false
	f.withdraw()
	f.readCold()
}

func (f *fetchCall) withdraw() {
	f.Forget(f.ending)
	f.ending = 0
	if f.cancel != nil {
		f.cancel()
		f.cancel = nil
	}
	for _, p := range f.parts {
		if p.token != 0 {
			f.Forget(p.token)
			f.Tell(p.pid, &message.CancelFetch{ReplyTo: message.ReplyTo{PID: f.host.Self(), Token: p.token}})
			p.token = 0
		}
	}
	f.waiting = 0
}
