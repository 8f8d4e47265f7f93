package deadletter

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	maxActive = 8
	// largestBatch keeps a batch well below what a link queues.
	largestBatch = 16 << 20
	// stepTimeout is how long a job waits for one reply.
	stepTimeout = message.ShareWait + time.Second
)

// Job asks for letters of a share-partition to be written, as many as fit in a batch. A share-partition has one job at
// a time, which bounds the writer's queue.
type Job struct {
	message.ReplyTo
	message.SharePart
	Epoch   kafka.LeaderEpoch
	Letters []window.DeadLetters // in order, not empty
}

// Result answers a Job. Without an error, the letters up to offset Last may be archived.
type Result struct {
	message.Answered
	Last int64
	Err  error
}

// task is a job under way.
type task struct {
	*Job
	awaited uint64 // token of the reply
	cancel  func() // of the timeout
	to      wal.GroupID
	copies  bool
	letters *composer
	remote  *message.RemoteRange
}

type timeout struct{ token uint64 }

type writer struct {
	node   *actors.Node
	queue  []*Job
	active []*task
	token  uint64
	// relayed has the appends under way for other nodes, by token.
	relayed map[uint64]relay

	written, uncopied, failures *metrics.Counter
}

// NewWriter returns a node's writer.
func NewWriter(node *actors.Node) actor.Actor {
	return &writer{node: node, token: coordinator.FirstToken(node), relayed: map[uint64]relay{},
		written:  node.Metrics.GetOrCreateCounter("chronik_dead_letters_total"),
		uncopied: node.Metrics.GetOrCreateCounter("chronik_dead_letters_uncopied_total"),
		failures: node.Metrics.GetOrCreateCounter("chronik_dead_letter_errors_total")}
}

// Receive implements actor.Actor.
func (w *writer) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *Job:
		w.queue = append(w.queue, m)
	case *message.MetaCommandReply:
		w.resume(m.Token, func(t *task) { w.discard(ctx, t, m.Caught()) })
	case *message.TopicRefused:
		w.resume(m.Token, func(t *task) { w.end(ctx, t, 0, errors.New("cannot create the topic: "+m.Text)) })
	case *message.FetchReply:
		w.resume(m.Token, func(t *task) { w.fetched(ctx, t, m) })
	case *message.RemoteReady:
		w.resume(m.Token, func(t *task) {
			ctx.Send(w.node.RemoteReader, &message.ReadRemote{ReplyTo: w.await(ctx, t, stepTimeout), Range: *t.remote,
				MaxBytes: batchBytes, MinOne: true})
		})
	case *message.ColdRead:
		w.resume(m.Token, func(t *task) { w.send(ctx, t, cmp.Or(m.Err, t.letters.copyFrom(m.Batches))) })
	case *message.AppendBatchReply:
		w.appended(ctx, m.Token, m.Reason)
	case *message.PeerShare:
		w.peer(ctx, m)
	case *timeout:
		w.appended(ctx, m.token, kerror.RequestTimedOut)
	}
	w.schedule(ctx)
}

// schedule starts the oldest jobs whose groups have not used their share.
func (w *writer) schedule(ctx actor.Context) {
	for i := 0; i < len(w.queue) && len(w.active) < maxActive; {
		j, running := w.queue[i], 0
		for _, t := range w.active {
			if t.Group == j.Group {
				running++
			}
		}
		if running >= maxActive/2 {
			i++
			continue
		}
		t := &task{Job: j}
		w.queue, w.active = slices.Delete(w.queue, i, i+1), append(w.active, t)
		w.start(ctx, t)
	}
}

// expect returns the address for a reply, in whose place a timeout comes unless it is cancelled.
func (w *writer) expect(ctx actor.Context, wait time.Duration) (to message.ReplyTo, cancel func()) {
	w.token++
	to = message.ReplyTo{PID: ctx.Self(), Token: w.token}
	root := ctx.ActorSystem().Root
	return to, w.node.Env.Clock.After(wait, func() { root.Send(to.PID, &timeout{to.Token}) })
}

func (w *writer) await(ctx actor.Context, t *task, wait time.Duration) message.ReplyTo {
	to, cancel := w.expect(ctx, wait)
	t.awaited, t.cancel = to.Token, cancel
	return to
}

// resume continues the task that awaits a reply, if there is one.
func (w *writer) resume(token uint64, step func(*task)) {
	if i := slices.IndexFunc(w.active, func(t *task) bool { return t.awaited == token }); i >= 0 {
		w.active[i].cancel()
		step(w.active[i])
	}
}

func (w *writer) end(ctx actor.Context, t *task, last int64, err error) {
	if err != nil {
		w.failures.Inc()
	}
	w.active = slices.DeleteFunc(w.active, func(x *task) bool { return x == t })
	t.Send(ctx, &Result{Answered: message.Answered{Token: t.Token}, Last: last, Err: err})
}

func (w *writer) group(t *task) config.ShareGroup {
	return config.GroupOf(w.node.View.Image().GroupConfigs[t.Group], w.node.Config()).Share
}

func (w *writer) start(ctx actor.Context, t *task) {
	im, group := w.node.View.Image(), w.group(t)
	source, replica := im.ByID[t.Topic], w.node.View.Replica(t.Log)
	topic, cfg, err := destination(im, w.node.Config(), group.DeadLetterTopic)
	switch {
	case source == nil || replica == nil:
		w.end(ctx, t, 0, kerror.NotLeaderOrFollower)
	case group.DeadLetterTopic == "":
		ctx.Send(w.node.Metadata(), &message.MetaCommand{ReplyTo: w.await(ctx, t, stepTimeout), Kind: message.CmdBarrier,
			Deadline: w.node.Env.Clock.Now().Add(message.ShareWait)})
	case errors.Is(err, errNoTopic) && w.node.Config().Groups.Share.CreateDeadLetterTopics:
		// Only a refusal is answered. After the timeout, the next job finds the topic.
		ctx.Send(w.node.Broker(), &message.EnsureTopic{ReplyTo: w.await(ctx, t, time.Second), Name: group.DeadLetterTopic,
			As: &message.CreateTopic{Name: group.DeadLetterTopic, Partitions: -1, ReplicationFactor: -1,
				Configs: map[string]string{config.DeadLetterEnable: "true", "message.timestamp.type": "CreateTime"}}})
	case err != nil:
		w.end(ctx, t, 0, err)
	default:
		p := topic.Partitions[int(t.Index)%len(topic.Partitions)]
		t.to, t.copies = p.Group, group.CopyDeadLetters
		t.letters = newComposer(t.Job, source.Name, kafka.TopicPartition{Topic: topic.Name, Partition: p.Index}, cfg,
			w.node.Stamp().UnixMilli(), min(w.node.Budget.DeadLetters()/maxActive, largestBatch))
		if t.copies {
			ctx.Send(replica, &message.Fetch{ReplyTo: w.await(ctx, t, stepTimeout), Offset: kafka.Offset(t.letters.next()),
				MaxBytes: batchBytes, MinOne: true, LeaderEpoch: t.Epoch, LastFetchedEpoch: kafka.NoLeaderEpoch})
			return
		}
		t.letters.headersOnly(math.MaxInt64)
		w.send(ctx, t, nil)
	}
}

// discard gives up the letters of a group whose dead-letter topic was unset. Stale metadata may only lack the setting.
func (w *writer) discard(ctx actor.Context, t *task, current bool) {
	if !current || w.group(t).DeadLetterTopic != "" {
		w.end(ctx, t, 0, errors.New("this node's metadata is stale"))
		return
	}
	w.node.Env.Log.Warn("dead-letter topic unset; archiving pending records without letters", "group", t.Group,
		"topic_id", t.Topic.String(), "partition", t.Index, "first_offset", t.Letters[0].First)
	w.end(ctx, t, math.MaxInt64, nil)
}

func (w *writer) fetched(ctx actor.Context, t *task, m *message.FetchReply) {
	switch {
	case m.Reason == kerror.OffsetOutOfRange: // the records were deleted
		t.letters.headersOnly(int64(m.LogStart))
		w.send(ctx, t, nil)
	case m.Reason != kerror.None:
		w.end(ctx, t, 0, fmt.Errorf("cannot read offset %d: %w", t.letters.next(), m.Reason))
	case m.Remote != nil:
		t.remote = m.Remote
		ctx.Send(w.node.RemoteReader,
			&message.AwaitRemote{ReplyTo: w.await(ctx, t, stepTimeout), Range: *m.Remote, Wait: message.ShareWait})
	case m.Cold != nil:
		ctx.Send(w.node.SegmentReader, &message.ReadCold{ReplyTo: w.await(ctx, t, stepTimeout), Range: *m.Cold})
	default:
		w.send(ctx, t, t.letters.copyFrom(m.Batches))
	}
}
