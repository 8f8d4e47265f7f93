package transit

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/config"
	"chronik/wal"
)

const step = 10 * time.Millisecond

var plaintext = []byte("a user's record.")

// fixture is a Sender, its Packer and the peer's Receiver, on one stage. It fails the test if an append leaves a gap in
// its group's log. Appends are numbered by group, and an empty one has the number of the last.
type fixture struct {
	*stage.Stage
	t        *testing.T
	random   *rand.Rand
	store    *flakyStore
	packer   *Packer
	sender   *Sender
	receiver *Receiver

	latency      func() time.Duration // of each request
	wire         []func()             // messages on the connection, in order
	sent, stored map[wal.GroupID]uint64
	directBytes  int64
	duplicates   int
	largestPiece int64 // of the bytes that were delivered without a pause
	piece        int64
	buffers      int
}

func newFixture(t *testing.T, seed uint64) *fixture {
	f := &fixture{Stage: stage.New(t, 1), t: t, random: rand.New(rand.NewPCG(seed, 0)), store: &flakyStore{t: t},
		latency: func() time.Duration { return 100 * time.Millisecond },
		sent:    map[wal.GroupID]uint64{}, stored: map[wal.GroupID]uint64{}}
	n := f.Node
	n.Runtime = &actors.Runtime{System: f.ActorSystem()}
	n.Config = config.Default
	n.Env.NewRand = func() *rand.Rand { return f.random }
	n.Env.Buffer = func(size int) env.Frame {
		b := make([]byte, size)
		f.buffers++
		return env.Frame{Payload: b, Free: func() { clear(b); f.buffers-- }}
	}
	objects, err := objectstore.NewClient("own", func(string) (objectstore.Store, error) { return f.store, nil }, f)
	if err != nil {
		t.Fatal(err)
	}
	objects.SetOwned(true)
	n.Env.Objects = objects
	service := &Service{node: n, counters: newCounters(n), minObject: 1 << 10}
	service.open.Store(true)
	f.packer = newPacker(service)
	f.sender, f.receiver = service.NewSender(f, f.packer.box, 2), service.NewReceiver(f, f.packer.box)
	f.Hand(f.packer, &actor.Started{})
	return f
}

// Start and Sleep implement objectstore.Executor.
func (f *fixture) Start(ctx context.Context, job func(context.Context)) {
	f.After(f.latency(), func() { job(ctx) })
}
func (f *fixture) Sleep(context.Context, time.Duration) {}

// run lets time pass, and calls each, if set, at every step.
func (f *fixture) run(d time.Duration, each func()) {
	for range d / step {
		if each != nil {
			each()
		}
		for _, m := range f.Mail {
			f.Hand(f.packer, m)
		}
		f.Mail, f.piece = nil, 0
		f.Pass(f.packer, step)
		f.sender.Tick()
		wire := f.wire
		f.wire = nil
		for _, arrive := range wire {
			arrive()
		}
	}
}

// append sends a group's next append, with entries of some size or none.
func (f *fixture) append(group wal.GroupID, route message.Route, size int) {
	var data []byte
	if size > 0 {
		f.sent[group]++
		data = bytes.Repeat(plaintext, size/len(plaintext))
	}
	m := appendOf(group, f.sent[group], data)
	m.Route = route
	f.Resend([]*message.RaftMessage{m})
}

func appendOf(group wal.GroupID, number uint64, data []byte) *message.RaftMessage {
	m := &message.RaftMessage{Group: group, Msg: &raftpb.Message{Type: raftpb.MsgApp.Enum(), Index: &number}}
	if len(data) > 0 {
		m.Msg.Entries = []*raftpb.Entry{{Data: data}}
	}
	return m
}

func (f *fixture) arrive(m *message.RaftMessage) {
	number, last := m.Msg.GetIndex(), f.stored[m.Group]
	switch empty := len(m.Msg.Entries) == 0; {
	case number > last+1, empty && number > last:
		f.t.Fatalf("group %d: append %d has overtaken append %d", m.Group, number, last+1)
	case empty:
	case !bytes.HasPrefix(m.Msg.Entries[0].Data, plaintext):
		f.t.Fatalf("group %d: append %d is corrupt", m.Group, number)
	case number <= last:
		f.duplicates++
	default:
		f.stored[m.Group] = number
	}
}

// drain waits as long as an append may, checks that all have arrived, and then that nothing is left behind.
func (f *fixture) drain() {
	f.t.Helper()
	f.run(confirmWithin+3*step, nil)
	for group, sent := range f.sent {
		if f.stored[group] != sent {
			f.t.Errorf("group %d: %d of %d appends have arrived", group, f.stored[group], sent)
		}
	}
	f.store.failDeletes = nil
	f.run(deleteAfter+2*requestTimeout, nil)
	if used := f.Node.Usage.Transit.Used(); used != 0 || f.buffers != 0 {
		f.t.Errorf("%d bytes and %d buffers are still held", used, f.buffers)
	}
}

func (f *fixture) objects() int {
	page, _ := f.store.List(f.t.Context(), "", "")
	return len(page.Objects)
}

func (f *fixture) fallbacks(cause message.Route) uint64 {
	return f.packer.service.counters.fallbacks[cause].Get()
}

// The other methods implement Link.

func (f *fixture) Offer(o *Offer) {
	f.wire = append(f.wire, func() {
		if err := f.receiver.Offer(o); err != nil {
			f.t.Fatal(err)
		}
	})
}

func (f *fixture) Receipt(r *Receipt) { f.wire = append(f.wire, func() { f.sender.Receipt(r) }) }

func (*fixture) Encode(m *message.RaftMessage) [][]byte {
	header := binary.BigEndian.AppendUint64(nil, uint64(m.Group))
	header = binary.BigEndian.AppendUint64(header, m.Msg.GetIndex())
	return [][]byte{binary.BigEndian.AppendUint64(header, uint64(PayloadOf(m))), m.Msg.Entries[0].Data}
}

func (*fixture) Decode(data []byte) (appends []*message.RaftMessage, _ error) {
	for len(data) > 0 {
		end := 24 + binary.BigEndian.Uint64(data[16:])
		appends = append(appends, appendOf(wal.GroupID(binary.BigEndian.Uint64(data)), binary.BigEndian.Uint64(data[8:]), data[24:end]))
		data = data[end:]
	}
	return appends, nil
}

func (f *fixture) Deliver(m *message.RaftMessage) {
	f.piece += PayloadOf(m)
	f.largestPiece = max(f.largestPiece, f.piece)
	f.arrive(m)
}

func (f *fixture) Resend(appends []*message.RaftMessage) {
	for _, m := range f.sender.Divert(slices.Clone(appends)) {
		f.directBytes += PayloadOf(m)
		f.wire = append(f.wire, func() { f.arrive(m) })
	}
}

func (*fixture) Confirmed(wal.GroupID, int64) {}

// flakyStore fails the test if it sees plaintext.
type flakyStore struct {
	memstore.Memory
	t                     *testing.T
	failPuts, failDeletes error
	// tamper, if set, changes an object before it is stored. An empty result loses it.
	tamper func([]byte) []byte
	puts   int
}

func (s *flakyStore) Put(ctx context.Context, key string, _ int64, body io.Reader) error {
	s.puts++
	data, _ := io.ReadAll(body)
	if bytes.Contains(data, plaintext) || len(data) > config.MaxTransitObject {
		s.t.Fatalf("an object of %d bytes is too large, or not encrypted", len(data))
	}
	if s.tamper != nil {
		data = s.tamper(data)
	}
	if len(data) == 0 {
		return nil
	}
	return errors.Join(s.Memory.Put(ctx, key, int64(len(data)), bytes.NewReader(data)), s.failPuts)
}

func (s *flakyStore) Delete(ctx context.Context, key string) error {
	if s.failDeletes != nil {
		return s.failDeletes
	}
	return s.Memory.Delete(ctx, key)
}
