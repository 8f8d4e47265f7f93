package mirror

import (
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/linkverify"
	"chronik/actors/link/logdiff"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

type manager struct {
	node  *actors.Node
	box   *ask.Box
	ctx   actor.Context
	image *cluster.Image // the one that partitions and sources follow

	partitions   map[wal.GroupID]*partition
	sources      map[string]*source // by link
	memory       memory
	appends      map[uint64]pendingAppend // by token
	tokens       uint64
	forwarding   int64 // bytes of ForwardBatch without a reply
	epochQueries int   // FindSourceEpochEnd without a reply

	readers   []*actor.PID // nil until they are needed
	keyChecks keyChecks
}

// pendingAppend is an AppendMirrored without a reply.
type pendingAppend struct {
	partition *partition
	bytes     int64
	cost      int64     // in memory.used
	newest    time.Time // timestamp of its last batch
}

// New returns the producer of a node's mirror manager.
func New(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		m := &manager{node: node, box: node.NewBox(), partitions: map[wal.GroupID]*partition{},
			sources: map[string]*source{}, memory: memory{limit: node.Budget.Mirrors()}, appends: map[uint64]pendingAppend{}}
		m.keyChecks = keyChecks{manager: m, waiting: partitionSet{}}
		return m
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	m.ctx = ctx
	m.box.Receive(ctx)
	switch x := ctx.Message().(type) {
	case *kafkaclient.Event:
		x.Run()
	case *message.AppendMirroredReply:
		if a, ok := m.appends[x.Token]; ok {
			m.release(x.Token)
			a.partition.appended(a, x)
		}
	case *message.ForwardBatch:
		m.followImage()
		m.forward(x)
	case *message.FindSourceEpochEnd:
		m.followImage()
		m.findEpochEnd(x)
	case *message.MirrorLeads:
		m.followImage()
		m.leads(x)
	case *message.ImagePublished:
		m.followImage()
	case *message.DescribeMirrors:
		m.followImage()
		m.describe(x)
	case *message.ReadSource:
		ctx.Send(m.sourceReader(x.Topic, x.Partition), x)
	case *actor.Stopping:
		for _, name := range slices.Sorted(maps.Keys(m.sources)) {
			m.sources[name].client.Close()
		}
	}
	m.memory.admit()
}

func (m *manager) now() time.Time           { return m.node.Env.Clock.Now() }
func (m *manager) monotonic() time.Duration { return m.node.Env.Clock.Monotonic() }

// sourceReader returns the actor that answers message.ReadSource for a partition. It is always the same, since a reader
// adapts its fetch size to a slow source.
func (m *manager) sourceReader(topic string, partition int32) *actor.PID {
	if m.readers == nil {
		m.readers = linkverify.Spawn(m.ctx, m.node)
		m.memory.limit -= min(int64(len(m.readers))*logdiff.FetchBytes, m.memory.limit/4)
	}
	hash := crc32.ChecksumIEEE([]byte(topic)) + uint32(partition)
	return m.readers[hash%uint32(len(m.readers))]
}

func (m *manager) leads(x *message.MirrorLeads) {
	p := m.partitions[x.Group]
	if p != nil && x.Leading && p.epoch == x.Epoch {
		p.setPosition(x.Position)
		m.place(p)
		return
	}
	if p != nil {
		m.remove(p)
	}
	if x.Leading {
		p = newPartition(m, x)
		m.partitions[x.Group] = p
		m.place(p)
	}
}

func (m *manager) remove(p *partition) {
	p.detach()
	delete(m.partitions, p.group)
	for len(p.tokens) > 0 { // a replica that has stopped does not reply
		m.release(p.tokens[0])
	}
}

func (m *manager) release(token uint64) {
	a := m.appends[token]
	delete(m.appends, token)
	m.memory.used -= a.cost
	p := a.partition
	p.uncommitted -= a.cost
	p.tokens = slices.DeleteFunc(p.tokens, func(t uint64) bool { return t == token })
}

// followImage applies changes of links and topics.
func (m *manager) followImage() {
	old, im := m.image, m.node.View.Image()
	if im == old {
		return
	}
	m.image = im
	var changed []wal.GroupID
	for g, p := range m.partitions {
		if t := p.topic; t == nil || im.ByGroup[g].Topic != t || im.Links[t.Mirror.Link] != old.Links[t.Mirror.Link] {
			changed = append(changed, g)
		}
	}
	slices.Sort(changed)
	for _, g := range changed { // first, so that outdated sources are closed
		if p := m.partitions[g]; p.source != nil && !p.source.serves(im.Links[p.source.link.Name]) {
			p.detach()
		}
	}
	for _, g := range changed {
		m.place(m.partitions[g])
	}
}

// place starts or stops copying a partition, according to the metadata image and the replica's position.
func (m *manager) place(p *partition) {
	ref := m.image.ByGroup[p.group]
	if ref.Topic == nil || ref.Topic.Mirror == nil {
		// After a restart, a partition's log may be ahead of the metadata. Its leader does not report again.
		if p.topic != nil || (ref.Topic == nil && p.group < m.image.NextGroup) {
			m.remove(p)
		}
		return
	}
	mirror := ref.Topic.Mirror
	link := m.image.Links[mirror.Link]
	copying := mirror.Copying() && link != nil && !link.Paused && p.position.Promoted < mirror.Generation
	if p.source != nil && (!copying || !p.source.serves(link) || p.topic.Mirror.Generation != mirror.Generation) {
		p.detach()
	}
	p.setTopic(ref)
	if copying && p.source == nil {
		if m.sources[link.Name] == nil {
			m.sources[link.Name] = newSource(m, link)
		}
		p.attach(m.sources[link.Name])
	}
	m.keyChecks.request(p)
}

func (m *manager) forward(x *message.ForwardBatch) {
	full := m.forwarding > m.memory.limit/2
	m.forwarding += int64(len(x.Raw))
	switch p := m.partitions[x.Group]; {
	case full:
		refuse(m, x, kerror.NotEnoughReplicas, "too much data is waiting for the link's source")
	case p == nil || p.source == nil:
		refuse(m, x, kerror.NotEnoughReplicas, "the cluster link is paused or not running")
	case p.fetcher == nil: // the batch would not be mirrored back
		refuse(m, x, kerror.NotEnoughReplicas, "the partition is not being copied; see `chronik-server link status`")
	default:
		p.source.forwarderOf(p).add(p, x)
	}
}

func (m *manager) answer(x *message.ForwardBatch, reply *message.AppendBatchReply) {
	m.forwarding -= int64(len(x.Raw))
	x.Send(m.ctx, reply)
}

func (m *manager) describe(x *message.DescribeMirrors) {
	names := x.Topics
	if len(names) == 0 {
		for name, t := range m.image.Topics {
			if t.Mirror != nil && t.Mirror.Link == x.Link {
				names = append(names, name)
			}
		}
		slices.Sort(names)
	}
	var led []*partition
	for _, name := range names {
		if t := m.image.Topics[name]; t != nil && t.Mirror != nil {
			for _, part := range t.Partitions {
				if p := m.partitions[part.Group]; p != nil {
					led = append(led, p)
				}
			}
		}
	}
	reports, now := make([]message.MirrorReport, len(led)), m.now()
	for i, p := range led {
		reports[i] = p.report(now)
	}
	x.Send(m.ctx, &message.DescribeMirrorsReply{Answered: message.Answered{Token: x.Token}, Partitions: reports})
}
