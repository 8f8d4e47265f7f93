package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/remote"
)

// How fetches and searches reach the records that are only in the object store.

// remoteEnd returns the offset below which reads go to the object store. It follows the committed local start, which
// rises before any segment is deleted. So a read that finds its segment gone knows by then where the records are.
func (v reader) remoteEnd() kafka.Offset {
	// A node without a store deletes no uploaded segment, but has only placeholders for adopted records.
	if v.o.Node.RemoteReader == nil && (v.log.tier() == nil || v.lossTerm() == 0) {
		return v.log.localStart()
	}
	return max(v.log.localStart(), kafka.Offset(v.log.tier().Value().LocalStart))
}

// skipRemoteHole returns the first offset at or after o that may have a record. Objects of a log that was once
// compacted may end without any.
func (v reader) skipRemoteHole(o kafka.Offset) kafka.Offset {
	if list := v.log.remote(); len(list) > 0 && int64(o) >= remote.End(list) {
		return max(o, kafka.Offset(list[len(list)-1].Next))
	}
	return o
}

// planRemote names the objects that answer a fetch. If there are none, or this node cannot read them, the error is a
// retriable one: the records exist, and must not be skipped.
func (v reader) planRemote(m *message.Fetch, reply *message.FetchReply, from, limit kafka.Offset) {
	list := v.log.remote()
	list = list[remote.Find(list, int64(from)):]
	if len(list) == 0 || list[0].Base > int64(from) || v.o.Node.RemoteReader == nil {
		reply.Reason = kerror.KafkaStorageError
		return
	}
	reply.Remote = &message.RemoteRange{Group: v.o.Group, Objects: list, From: int64(from),
		To: min(int64(limit), list[len(list)-1].Next), ReadCommitted: m.ReadCommitted}
}

// remoteOnly returns the objects from an offset on that have records which segments may not have.
func (v reader) remoteOnly(from int64) []remote.Object {
	list, end := v.log.remote(), int64(v.remoteEnd())
	if from >= end {
		return nil
	}
	return list[remote.Find(list, from):min(remote.Find(list, end-1)+1, len(list))]
}

// searchRemote asks the remote reader to search the first object that may contain a timestamp at or after want. If there is
// no such object, asked is false, and next is the offset at which the search continues.
func (ls *lookups) searchRemote(ctx actor.Context, v reader, q query, want int64) (next int64, asked bool) {
	from, end := v.searched(q)
	next = from
	for _, o := range v.remoteOnly(from) {
		l := lookup{query: q, remote: true, from: max(from, o.Base), to: min(end, o.Next)}
		next = o.Next
		if l.from >= l.to || o.MaxTimestamp < want {
			continue
		}
		to := ls.newLookup(ctx, v, l)
		if v.o.Node.RemoteReader == nil {
			ls.failLookup(ctx, to.Token, kerror.KafkaStorageError)
			return next, true
		}
		ctx.Send(v.o.Node.RemoteReader, &message.FindRemoteTimestamp{ReplyTo: to, Group: v.o.Group, Object: o,
			From: l.from, To: l.to, Timestamp: want, Largest: l.needsLargest(o.Base, o.Next)})
		return next, true
	}
	return next, false
}

// tieredOffset answers ListOffsets for the last uploaded offset, or the first one that is not uploaded. Uploads ignore
// a delivery delay, but the answer does not.
func (v reader) tieredOffset(m *message.ListOffsets) (kafka.Offset, kafka.LeaderEpoch) {
	asked, end := m.Timestamp, min(kafka.Offset(v.log.tier().Value().End), v.holdFor(m.Undelayed))
	switch {
	case !v.cfg.Tier.Enabled, asked == askLatestTiered && end == 0:
		return kafka.NoOffset, kafka.NoLeaderEpoch
	case asked == askLatestTiered:
		return end - 1, v.log.end.epochAt(end - 1)
	}
	return v.withEpoch(max(end, v.log.start))
}
