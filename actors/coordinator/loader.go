package coordinator

import (
	"iter"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	chunk     = 256 << 10 // bytes per fetch; small, since dozens of loading shards share the workers with Raft
	fetchWait = time.Second
	retry     = 100 * time.Millisecond
	retryLong = 10 * time.Second // after damage, which does not go away by itself
)

// Shard is what a log is loaded into.
type Shard interface {
	// Reset clears the state.
	Reset()
	// Replay applies the records of a batch that have not been replayed yet. raw is the whole batch; in a
	// control batch it has the marker. An error means that the log is damaged. Keys and values must not
	// be kept.
	Replay(h *batch.Header, raw []byte, records iter.Seq2[batch.Record, error]) error
	// Loaded is called when the whole log has been replayed. took is how long that was.
	Loaded(ctx actor.Context, took time.Duration)
}

type phase uint8

const (
	idle phase = iota
	loading
	loaded
)

// Loader replays a log into a shard.
type Loader struct {
	log   *Log
	what  string // what the log holds, for messages
	shard Shard

	phase     phase
	begun     time.Time
	next, end kafka.Offset // next offset to fetch; end of the log when loading began
}

// NewLoader returns an idle loader. what names the contents of the log in messages.
func NewLoader(log *Log, what string, shard Shard) Loader {
	return Loader{log: log, what: what, shard: shard}
}

// Loaded reports whether the shard has its complete state.
func (l *Loader) Loaded() bool { return l.phase == loaded }

// Load loads the log from its start, even if it is loaded or being loaded already. Every call but the first
// pauses before it reads, since what made the shard give up its state may last: a leader that hands its
// leadership over can be read, and drops every append.
func (l *Loader) Load() {
	l.reset()
	if l.begun.IsZero() {
		l.describe()
	} else {
		l.later(retry)
	}
}

func (l *Loader) reset() {
	l.Stop()
	l.phase = loading
	l.shard.Reset()
}

// describe asks where the log starts and ends, which is the first step of loading.
func (l *Loader) describe() {
	l.begun = l.log.Now()
	step(l, l.log.replica(), func(to message.ReplyTo) *message.DescribeReplica {
		return &message.DescribeReplica{ReplyTo: to}
	}, l.described)
}

// Stop ends loading, and all that is open in Log.Scope. The shard's state no longer counts as loaded.
func (l *Loader) Stop() {
	l.phase = idle
	l.log.Scope.Close()
	l.log.Scope = l.log.Box.Scope()
}

// Receive handles the messages for the shard's Box. It returns false for those that the shard must handle.
func (l *Loader) Receive(ctx actor.Context) (taken bool) {
	if _, stopped := ctx.Message().(*actor.Stopped); stopped {
		l.Stop()
		l.log.Box.Close()
	}
	return l.log.Box.Receive(ctx)
}

// step sends a request, or tries again later if there is no such actor.
func step[Q any, R message.Reply](l *Loader, to *actor.PID, build func(message.ReplyTo) Q, next func(R)) {
	if to == nil {
		l.later(retry)
		return
	}
	ask.For(l.log.Scope, to, ask.NoDeadline, build, func(reply R, _ error) { next(reply) })
}

func (l *Loader) later(d time.Duration) {
	l.log.Scope.After(d, func() {
		l.reset()
		l.describe()
	})
}

func (l *Loader) described(m *message.DescribeReplicaReply) {
	if m.Reason != kerror.None || !m.Leader || m.LeaderEpoch != l.log.Epoch {
		l.later(retry)
		return
	}
	l.next, l.end = m.LogStart, m.LogEnd
	l.fetchOrFinish()
}

func (l *Loader) fetchOrFinish() {
	if l.next >= l.end {
		l.phase = loaded
		l.shard.Loaded(l.log.Box.Context(), l.log.Now().Sub(l.begun))
		return
	}
	step(l, l.log.replica(), func(to message.ReplyTo) *message.Fetch {
		return &message.Fetch{ReplyTo: to, Offset: l.next, MaxBytes: chunk, MinOne: true, Wait: fetchWait, LeaderEpoch: l.log.Epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	}, l.fetched)
}

func (l *Loader) fetched(m *message.FetchReply) {
	switch {
	case m.Reason != kerror.None:
		l.later(retry)
	case m.Cold != nil:
		step(l, l.log.Node.SegmentReader, func(to message.ReplyTo) *message.ReadCold {
			return &message.ReadCold{ReplyTo: to, Range: *m.Cold}
		}, l.coldRead)
	default:
		l.replay(m.Batches)
	}
}

func (l *Loader) coldRead(m *message.ColdRead) {
	if m.Err != nil {
		l.damaged("error", m.Err)
		return
	}
	l.replay(m.Batches)
}

func (l *Loader) damaged(attrs ...any) {
	l.log.Logger.Error(l.what+" cannot be loaded", attrs...)
	l.later(retryLong)
}

// replay passes batches on to the shard, and then fetches the next ones.
func (l *Loader) replay(batches [][]byte) {
	for _, raw := range batches {
		for h, b := range batch.Split(raw) {
			if h.NextOffset() <= l.next {
				continue
			}
			if err := l.shard.Replay(&h, b, records(b, l.next)); err != nil {
				l.damaged("error", err, "offset", int64(h.BaseOffset))
				return
			}
			l.next = h.NextOffset()
		}
	}
	l.fetchOrFinish()
}

// records returns the records of a batch from an offset on. The first batch that is fetched may begin
// earlier.
func records(raw []byte, from kafka.Offset) iter.Seq2[batch.Record, error] {
	return func(yield func(batch.Record, error) bool) {
		for r, err := range batch.Records(raw) {
			if err == nil && r.Offset < from {
				continue
			}
			if !yield(r, err) {
				return
			}
		}
	}
}
