package linkverify

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/logdiff"
	"chronik/actors/link/mirror/fetchsize"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	maxReaders = 8
	maxQueued  = 32
	// idleTimeout closes the connections. It is also the age at which metadata is fetched again.
	idleTimeout = 5 * time.Second
)

var errBusy = fmt.Errorf("too many reads are waiting for it: %w", kerror.RequestTimedOut)

type queuedRead struct {
	*message.ReadSource
	since time.Duration
}

type reader struct {
	node  *actors.Node
	ctx   actor.Context
	queue []queuedRead // the first is under way
	// responses limits the memory of all readers, since a batch may exceed the size of a read; nil in a simulation.
	responses env.FrameMemory

	link       *cluster.ClusterLink // the link that client was created for
	client     *kafkaclient.Client
	cancelIdle func()
	topic      *kmsg.MetadataResponseTopic // of the last read
	topicAt    time.Duration
	ceiling    fetchsize.Ceiling
}

// Spawn starts a node's readers. Each needs logdiff.FetchBytes of memory.
func Spawn(ctx actor.Context, node *actors.Node) (readers []*actor.PID) {
	var responses env.FrameMemory
	if network, ok := node.Env.Network.(env.MeteredNetwork); ok {
		responses = network.NewFrameMemory(maxResponse(node))
	}
	produce := func() actor.Actor { return &reader{node: node, responses: responses, cancelIdle: func() {}} }
	for range min(max(node.Budget.Mirrors()/8/logdiff.FetchBytes, 1), maxReaders) {
		readers = append(readers, ctx.Spawn(node.Runtime.Props(actors.KindMirror, produce)))
	}
	return readers
}

func maxResponse(node *actors.Node) int64 { return max(node.Budget.Mirrors()/2, 2*logdiff.FetchBytes) }

// Receive implements actor.Actor.
func (r *reader) Receive(ctx actor.Context) {
	r.ctx = ctx
	switch m := ctx.Message().(type) {
	case *kafkaclient.Event:
		m.Run()
	case *message.ReadSource:
		if len(r.queue) == maxQueued {
			r.reply(m, nil, errBusy)
			return
		}
		r.queue = append(r.queue, queuedRead{m, r.node.Env.Clock.Monotonic()})
		if len(r.queue) == 1 {
			r.begin(m)
		}
	case *actor.Stopping:
		r.disconnect()
	}
}

func (r *reader) disconnect() {
	if r.client != nil {
		r.client.Close()
	}
	r.link = nil
	r.client = nil
	r.topic = nil
}

func (r *reader) reply(m *message.ReadSource, chunk *message.LogChunk, err error) {
	reply := &message.ReadSourceReply{Answered: message.Answered{Token: m.Token}}
	switch code, _ := errors.AsType[kerror.Code](err); {
	case err == nil:
		reply.Chunk = chunk
	case kerr.IsRetriable(kerr.ErrorForCode(int16(code))), errors.Is(err, kafkaclient.ErrUnreachable),
		errors.Is(err, kafkaclient.ErrTimeout):
		reply.Err = extension.ErrorFor(kerror.RequestTimedOut, err.Error())
	default:
		reply.Err = extension.ErrorFor(kerror.InvalidRequest, err.Error())
	}
	m.Send(r.ctx, reply)
}

func (r *reader) finish(chunk *message.LogChunk, err error) {
	if err == nil {
		chunk.Partitions = len(r.topic.Partitions)
	} else {
		r.topic = nil
	}
	r.reply(r.queue[0].ReadSource, chunk, err)
	r.queue = slices.Delete(r.queue, 0, 1)
	// Reject old reads. Otherwise, with a slow source, retries would fill the queue with reads whose senders time out.
	for len(r.queue) > 0 && r.node.Env.Clock.Monotonic()-r.queue[0].since > message.ReadSourceTimeout/2 {
		r.reply(r.queue[0].ReadSource, nil, errBusy)
		r.queue = slices.Delete(r.queue, 0, 1)
	}
	if len(r.queue) > 0 {
		r.begin(r.queue[0].ReadSource)
	} else if r.client != nil {
		r.cancelIdle = r.client.After(idleTimeout, r.disconnect)
	}
}

func (r *reader) begin(m *message.ReadSource) {
	r.cancelIdle()
	im := r.node.View.Image()
	t := im.Topics[m.Topic]
	if t == nil || t.Mirror == nil || im.Links[t.Mirror.Link] == nil {
		r.finish(nil, fmt.Errorf("topic %.255q has no link", m.Topic))
		return
	}
	if link := im.Links[t.Mirror.Link]; link != r.link {
		r.disconnect()
		r.link = link
		r.client = kafkaclient.New(r.ctx, r.node.Env, kafkaclient.Options{Source: link.Source, ClusterID: link.SourceID,
			Undelayed: link.Chronik, ClientID: "chronik-link-verify", MaxResponse: int(maxResponse(r.node)), Memory: r.responses})
	}
	now := r.node.Env.Clock.Monotonic()
	if r.topic != nil && *r.topic.Topic == m.Topic && now-r.topicAt < idleTimeout {
		r.fetch(m, t.Mirror.SourceID)
		return
	}
	r.client.Metadata([]string{m.Topic}, func(resp *kmsg.MetadataResponse, err error) {
		switch {
		case err != nil:
			r.finish(nil, err)
		case len(resp.Topics) != 1 || kerror.Code(resp.Topics[0].ErrorCode) == kerror.UnknownTopicOrPartition:
			r.finish(nil, errors.New("it no longer has this topic"))
		default:
			r.topic, r.topicAt = &resp.Topics[0], now
			r.topic.Topic = &m.Topic
			r.fetch(m, t.Mirror.SourceID)
		}
	})
}

func refusal(code int16, m *message.ReadSource) error {
	return kafkaclient.Refusal(code, "Read", fmt.Sprintf("topic %q", m.Topic))
}

func (r *reader) leader(m *message.ReadSource, mirrored kafka.TopicID) (int32, error) {
	t := r.topic
	i := slices.IndexFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == m.Partition })
	switch {
	case t.ErrorCode != 0:
		return 0, refusal(t.ErrorCode, m)
	case mirrored != kafka.TopicID{} && mirrored != t.TopicID:
		return 0, errors.New("the topic was deleted and created again there")
	case i < 0:
		return 0, errors.New("it does not have this partition")
	case t.Partitions[i].Leader < 0:
		return 0, refusal(int16(kerror.LeaderNotAvailable), m)
	}
	return t.Partitions[i].Leader, nil
}

func (r *reader) fetch(m *message.ReadSource, mirrored kafka.TopicID) {
	leader, err := r.leader(m, mirrored)
	if err != nil {
		r.finish(nil, err)
		return
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = m.Partition
	p.FetchOffset = m.Offset
	p.PartitionMaxBytes = int32(r.ceiling.Limit(logdiff.FetchBytes))
	body := kmsg.NewPtrFetchRequest()
	body.MaxBytes, body.SessionEpoch = p.PartitionMaxBytes, -1
	body.MaxWaitMillis = int32(fetchsize.SlowWait.Milliseconds()) // without MinBytes, only tiered reads wait
	body.Topics = []kmsg.FetchRequestTopic{{Topic: m.Topic, TopicID: r.topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if m.Records {
		body.IsolationLevel = 1
	}
	req := kafkaclient.Request{To: kafkaclient.Broker(leader), Body: body}
	if r.topic.TopicID == [16]byte{} {
		req.MaxVersion = 12 // the last with topic names
	}
	kafkaclient.Exchange(r.client, req, func(resp *kmsg.FetchResponse, err error) {
		if err != nil {
			r.finish(nil, err)
		} else {
			r.fetched(m, resp)
		}
	})
}

func (r *reader) fetched(m *message.ReadSource, resp *kmsg.FetchResponse) {
	throttled := fmt.Errorf("a quota there delays the link's user: %w", kerror.ThrottlingQuotaExceeded)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		r.finish(nil, cmp.Or(refusal(resp.ErrorCode, m), throttled))
		return
	}
	switch p := &resp.Topics[0].Partitions[0]; {
	case kerror.Code(p.ErrorCode) == kerror.OffsetOutOfRange:
		r.findBounds(m)
	case p.ErrorCode != 0:
		r.finish(nil, refusal(p.ErrorCode, m))
	case len(p.RecordBatches) == 0 && resp.ThrottleMillis > 0:
		r.finish(nil, throttled)
	default:
		if len(p.RecordBatches) > 0 {
			r.ceiling.Served()
		} else if m.Offset < p.LastStableOffset {
			r.ceiling.Missed(r.ceiling.Limit(logdiff.FetchBytes))
		}
		chunk, err := logdiff.ChunkFor(p, m.LinkReadRequest)
		r.finish(&chunk, err)
	}
}

func (r *reader) findBounds(m *message.ReadSource) {
	chunk := &message.LogChunk{Next: m.Offset}
	left := 0
	var failure error
	ask := func(into *int64, timestamp int64, committed bool) {
		left++
		r.client.ListOffsets(map[string][]int32{m.Topic: {m.Partition}}, timestamp, committed,
			func(found map[kafkaclient.Partition]kafkaclient.Offset) {
				o := found[kafkaclient.Partition{Topic: m.Topic, Index: m.Partition}]
				*into = o.Offset
				failure = cmp.Or(failure, o.Err)
				left--
				if left == 0 {
					r.finish(chunk, failure)
				}
			})
	}
	ask(&chunk.Start, kafkaclient.Earliest, false)
	ask(&chunk.Stable, kafkaclient.Latest, true)
	ask(&chunk.End, kafkaclient.Latest, false)
}
