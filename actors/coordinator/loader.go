package coordinator

import (
	"iter"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	chunk     = 1 << 20 // bytes per fetch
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
	token     uint64 // of the newest request or pause; other replies are ignored
	begun     time.Time
	next, end kafka.Offset // next offset to fetch; end of the log when loading began
	cancel    func()       // cancels the pause
}

// again ends the pause before a retry.
type again struct{ token uint64 }

// NewLoader returns an idle loader. what names the contents of the log in messages.
func NewLoader(log *Log, what string, shard Shard) Loader {
	return Loader{log: log, what: what, shard: shard}
}

// Loaded reports whether the shard has its complete state.
func (l *Loader) Loaded() bool { return l.phase == loaded }

// Load loads the log from its start, even if it is loaded or being loaded already. Every call but the first
// pauses before it reads, since what made the shard give up its state may last: a leader that hands its
// leadership over can be read, and drops every append.
func (l *Loader) Load(ctx actor.Context) {
	l.reset()
	if l.begun.IsZero() {
		l.describe(ctx)
	} else {
		l.later(ctx, retry)
	}
}

func (l *Loader) reset() {
	l.Stop()
	l.phase = loading
	l.shard.Reset()
}

// describe asks where the log starts and ends, which is the first step of loading.
func (l *Loader) describe(ctx actor.Context) {
	l.begun = l.log.Now()
	l.ask(ctx, func(to message.ReplyTo) any { return &message.DescribeReplica{ReplyTo: to} })
}

// Stop ends loading. The shard's state no longer counts as loaded.
func (l *Loader) Stop() {
	l.phase = idle
	if l.cancel != nil {
		l.cancel()
		l.cancel = nil
	}
}

// Receive handles the replies that loading waits for. It returns false for messages that the shard must
// handle.
func (l *Loader) Receive(ctx actor.Context) (taken bool) {
	switch m := ctx.Message().(type) {
	case *message.DescribeReplicaReply:
		if l.awaits(m.Token) {
			l.described(ctx, m)
		}
	case *message.FetchReply:
		if l.awaits(m.Token) {
			l.fetched(ctx, m)
		}
	case *message.ColdRead:
		if l.awaits(m.Token) {
			l.coldRead(ctx, m)
		}
	case *again:
		if l.awaits(m.token) {
			l.reset()
			l.describe(ctx)
		}
	case *actor.Stopped:
		l.Stop()
		return false
	default:
		return false
	}
	return true
}

func (l *Loader) awaits(token uint64) bool { return l.phase == loading && token == l.token }

// ask sends a request to the local replica, or tries again later if there is none.
func (l *Loader) ask(ctx actor.Context, build func(message.ReplyTo) any) {
	l.token = l.log.Token()
	pid := l.log.Node.View.Replica(l.log.Group)
	if pid == nil {
		l.later(ctx, retry)
		return
	}
	ctx.Send(pid, build(message.ReplyTo{PID: ctx.Self(), Token: l.token}))
}

func (l *Loader) later(ctx actor.Context, d time.Duration) {
	l.token = l.log.Token()
	l.cancel = l.log.After(ctx, d, &again{l.token})
}

func (l *Loader) described(ctx actor.Context, m *message.DescribeReplicaReply) {
	if m.Reason != kerror.None || !m.Leader || m.LeaderEpoch != l.log.Epoch {
		l.later(ctx, retry)
		return
	}
	l.next, l.end = m.LogStart, m.LogEnd
	l.fetchOrFinish(ctx)
}

func (l *Loader) fetchOrFinish(ctx actor.Context) {
	if l.next >= l.end {
		l.phase = loaded
		l.shard.Loaded(ctx, l.log.Now().Sub(l.begun))
		return
	}
	l.ask(ctx, func(to message.ReplyTo) any {
		return &message.Fetch{ReplyTo: to, Offset: l.next, MaxBytes: chunk, MinOne: true, Wait: fetchWait, LeaderEpoch: l.log.Epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	})
}

func (l *Loader) fetched(ctx actor.Context, m *message.FetchReply) {
	switch {
	case m.Reason != kerror.None:
		l.later(ctx, retry)
	case m.Cold != nil:
		l.token = l.log.Token()
		ctx.Send(l.log.Node.SegmentReader, &message.ReadCold{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: l.token}, Range: *m.Cold})
	default:
		l.replay(ctx, m.Batches)
	}
}

func (l *Loader) coldRead(ctx actor.Context, m *message.ColdRead) {
	if m.Err != nil {
		l.damaged(ctx, "error", m.Err)
		return
	}
	l.replay(ctx, m.Batches)
}

func (l *Loader) damaged(ctx actor.Context, attrs ...any) {
	l.log.Logger.Error(l.what+" cannot be loaded", attrs...)
	l.later(ctx, retryLong)
}

// replay passes batches on to the shard, and then fetches the next ones.
func (l *Loader) replay(ctx actor.Context, batches [][]byte) {
	for _, raw := range batches {
		for h, b := range batch.Split(raw) {
			if h.NextOffset() <= l.next {
				continue
			}
			if err := l.shard.Replay(&h, b, records(b, l.next)); err != nil {
				l.damaged(ctx, "error", err, "offset", int64(h.BaseOffset))
				return
			}
			l.next = h.NextOffset()
		}
	}
	l.fetchOrFinish(ctx)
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
