package connection

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/protocol"
	"chronik/protocol/batch"
)

// smallConnection returns a connection of a node with 4 MiB for requests.
func smallConnection() *Connection {
	b := budget.Budget{Bytes: 32 << 20}
	return &Connection{node: &actors.Node{Budget: b}, shared: &Shared{Shared: &api.Shared{Budget: b}}}
}

func (c *Connection) allows(t *testing.T, req kmsg.Request) (cost int64, ok bool) {
	t.Helper()
	c.demand.measured, c.demand.handling = false, 0
	cost, ok, err := c.memoryAllows(protocol.Header{Key: req.Key(), Version: req.GetVersion()}, req.AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	return cost, ok
}

func TestLargeRequestsTakeTurns(t *testing.T) {
	c := smallConnection()
	large := &kmsg.FetchRequest{Version: 11, Topics: []kmsg.FetchRequestTopic{
		{Partitions: make([]kmsg.FetchRequestTopicPartition, 10_000)},
	}}
	cost, first := c.allows(t, large)
	_, second := c.allows(t, large)
	_, small := c.allows(t, &kmsg.HeartbeatRequest{})
	c.shared.decoding.Add("", -cost)
	if _, later := c.allows(t, large); !first || second || !small || !later {
		t.Errorf("admitted: the first %v, a second %v, a heartbeat %v, the second later %v", first, second, small, later)
	}
}

func TestDecompressionTakesTurns(t *testing.T) {
	c := smallConnection()
	header := batch.Build(batch.Params{Codec: batch.Snappy}, []batch.Record{{}})[:batch.HeaderSize]
	raw := binary.AppendUvarint(slices.Clone(header), 10<<20) // the size that a snappy block declares
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-batch.LengthPrefix))
	req := &kmsg.ProduceRequest{Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{
		{Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}},
	}}
	n, first := c.reserveWorking(req)
	_, second := c.reserveWorking(req)
	_, early := c.allows(t, req)
	c.shared.working.Add("", -n)
	if _, later := c.allows(t, req); n != 10<<20 || !first || second || early || !later {
		t.Errorf("%d bytes; admitted: the first %v, a second %v, its retries %v and %v", n, first, second, early, later)
	}
}

func TestUnacknowledgedProducesWaitForTheLog(t *testing.T) {
	c := smallConnection()
	c.node.Backlog.Unlogged.Store(c.node.Budget.Requests())
	for _, version := range []int16{3, 9} {
		for _, id := range []*string{nil, new("id")} {
			for acks := int16(-1); acks <= 1; acks++ {
				if _, ok := c.allows(t, &kmsg.ProduceRequest{Version: version, TransactionID: id, Acks: acks}); ok != (acks != 0) {
					t.Errorf("version %d, acks=%d: admitted %v", version, acks, ok)
				}
			}
		}
	}
}

// abortable is a socket that records whether it was aborted.
type abortable struct {
	env.SecureSocket
	aborted bool
}

func (a *abortable) Abort()             { a.aborted = true }
func (a *abortable) RemoteAddr() string { return "there:1" }

func TestSlowReadersYieldOnlyMemoryThatTheyHold(t *testing.T) {
	const mib = 1 << 20 // responses have 64
	for _, x := range []struct {
		name                  string
		slow, fast, evictions int64 // connections with 1 MiB each
	}{
		{"slow readers within their share, beside fast ones", 24, 20, 0},
		{"slow readers with half of the memory", 32, 8, 0},
		{"slow readers, beside fast ones", 36, 8, 4},
		{"only slow readers", 48, 0, 16},
	} {
		s := stage.New(t, 1)
		s.Node.Runtime = &actors.Runtime{System: s.ActorSystem()}
		s.Node.Budget = budget.Budget{Bytes: 1 << 30}
		shared := NewShared(s.Node)
		var all []*Connection
		var slots []*slot
		for range x.slow + x.fast {
			c := &Connection{node: s.Node, socket: &abortable{}, shared: shared, unsent: &unsent{}, self: s.Self()}
			c.client = api.NewClient(s.Node, shared.Shared, "one:9092", "there:1")
			c.unsent.bytes.Store(mib)
			response := &slot{size: mib}
			c.holdResponse(response)
			all, slots = append(all, c), append(slots, response)
		}
		for range 10 {
			s.Passed += time.Second
			for i, c := range all {
				if int64(i) >= x.slow {
					c.unsent.responses.Add(1)
				}
				socket := c.socket.(*abortable)
				if socket.aborted {
					continue
				}
				c.checkReader()
				if socket.aborted {
					slots[i].sent()
					c.abandon()
				}
			}
		}
		if got := int64(shared.evicted.Get()); got != x.evictions {
			t.Errorf("%s: %d connections were closed, want %d", x.name, got, x.evictions)
		}
		for _, c := range all {
			c.abandon()
		}
		if left := shared.stalledBytes.Load(); left != 0 {
			t.Errorf("%s: %d bytes count as stalled after all connections have ended", x.name, left)
		}
	}
}
