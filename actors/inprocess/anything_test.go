package inprocess

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// patient is how long any answer may take: what a request may wait for by itself is a second at most.
const patient = 20 * time.Second

// anything fills requests of every kind with what is well-formed and mostly makes no sense, out of few values, so that clients meet.
type anything struct {
	*rand.Rand
	learnt *learnt
}

// learnt is what answers named, for all clients.
type learnt struct {
	sync.Mutex
	members []string
	ids     [][16]byte
	numbers []int64 // producer ids, epochs and generations
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func (a anything) text(name string) string {
	switch {
	case strings.Contains(name, "Member"):
		return pick(a.Rand, a.learnt.members...)
	case strings.Contains(name, "Topic") || name == "ResourceName":
		return pick(a.Rand, "a", "a", "b", "1", "", "g", "__transaction_state", "__share_group_state", "__consumer_offsets", "no topic!")
	case name == "Name", name == "Protocol":
		return pick(a.Rand, "range", "uniform", "cleanup.policy", "retention.ms", "segment.ms", "min.insync.replicas")
	case name == "Value":
		return pick(a.Rand, "-1", "0", "1", "2", "compact", "delete", "9223372036854775807")
	case name == "ProtocolType":
		return "consumer"
	}
	return pick(a.Rand, "g", "g", "h", "s", "", strings.Repeat("x", 30_000))
}

func (a anything) number(name string, most int64) int64 {
	switch {
	case strings.Contains(name, "Millis"):
		return pick[int64](a.Rand, 0, 100, 1000, -1)
	case name == "ReplicaID":
		return -1
	case name == "Acks":
		return pick[int64](a.Rand, -1, 1)
	case name == "NumPartitions", name == "Count":
		return int64(a.IntN(5))
	case strings.Contains(name, "Producer"), strings.Contains(name, "Epoch"), name == "Generation":
		if n := pick(a.Rand, a.learnt.numbers...); n <= most {
			return n
		}
	case a.IntN(12) == 0:
		return pick(a.Rand, most, -most-1, -2)
	}
	return int64(a.IntN(7)) - 1
}

func (a anything) records() []byte {
	p := batch.Params{Codec: batch.Codec(a.IntN(5)), Transactional: a.IntN(2) == 0}
	p.Producer = &batch.Producer{ID: kafka.ProducerID(a.number("ProducerID", math.MaxInt64)), Epoch: kafka.ProducerEpoch(a.IntN(3)), Sequence: kafka.Sequence(a.IntN(3))}
	return batch.Build(p, []batch.Record{{Timestamp: kafka.Timestamp(pick[int64](a.Rand, -1, 0, 1, math.MaxInt64)), Key: []byte("k")}, {Value: []byte("v")}})
}

func (a anything) fill(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i).Name; f != "UnknownTags" && f != "Version" {
				a.fill(v.Field(i), f)
			}
		}
	case reflect.Pointer:
		if a.IntN(4) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			a.fill(v.Elem(), name)
		}
	case reflect.Slice:
		switch n := a.IntN(4); {
		case name == "Records":
			v.SetBytes(a.records())
		case n > 0:
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range n {
				a.fill(v.Index(i), name)
			}
		}
	case reflect.Array:
		v.Set(reflect.ValueOf(pick(a.Rand, a.learnt.ids...)))
	case reflect.String:
		v.SetString(a.text(name))
	case reflect.Bool:
		v.SetBool(a.IntN(2) == 0)
	case reflect.Float64:
		v.SetFloat(float64(a.number(name, 1<<62)))
	case reflect.Uint8, reflect.Uint16:
		v.SetUint(uint64(a.IntN(256)))
	default:
		v.SetInt(a.number(name, 1<<(v.Type().Bits()-1)-1))
	}
}

// learn takes from an answer what later requests may name.
func (l *learnt) learn(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			l.learn(v.Field(i), v.Type().Field(i).Name)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			l.learn(v.Elem(), name)
		}
	case reflect.Slice:
		for i := range min(v.Len(), 5) {
			l.learn(v.Index(i), name)
		}
	case reflect.Array:
		if id, ok := v.Interface().([16]byte); ok {
			l.ids = append(l.ids, id)[max(0, len(l.ids)-9):]
		}
	case reflect.String:
		if name == "MemberID" {
			l.members = append(l.members, v.String())[max(0, len(l.members)-9):]
		}
	case reflect.Int16, reflect.Int32, reflect.Int64:
		if strings.Contains(name, "Producer") || strings.Contains(name, "Epoch") || name == "Generation" {
			l.numbers = append(l.numbers, v.Int())[max(0, len(l.numbers)-19):]
		}
	}
}

// request asks for anything, and waits for the answer.
func (a anything) request(c net.Conn) error {
	key := pick(a.Rand, api.Keys()...)
	row, _ := api.Find(key, 0)
	req := kmsg.RequestForKey(key)
	req.SetVersion(row.From + int16(a.IntN(int(row.Max-row.From)+1)))
	a.learnt.Lock()
	a.fill(reflect.ValueOf(req).Elem(), "")
	a.learnt.Unlock()
	what := fmt.Sprintf("%s %d", kmsg.NameForKey(key), req.GetVersion())
	_ = c.SetDeadline(time.Now().Add(patient))
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return fmt.Errorf("%s: %w: %+v", what, err, req)
	}
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, body); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	resp, head := req.ResponseKind(), 4
	if resp.IsFlexible() && key != int16(kmsg.ApiVersions) {
		head++
	}
	if err := resp.ReadFrom(body[head:]); err != nil {
		return fmt.Errorf("%s: the answer cannot be read: %w", what, err)
	}
	a.learnt.Lock()
	defer a.learnt.Unlock()
	a.learnt.learn(reflect.ValueOf(resp).Elem(), "")
	return nil
}

// TestAnything: whatever clients request, each request gets a response, and the node keeps running.
func TestAnything(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := Start(Options{Dir: t.TempDir(), Configs: map[string]string{"group.initial.rebalance.delay.ms": "0"}, Fatal: func(_ int, why string) { t.Error(why) }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	l := &learnt{members: []string{"", "m"}, ids: [][16]byte{{}, {1}}, numbers: []int64{-1, 0}}
	var clients sync.WaitGroup
	for i := range 8 {
		clients.Go(func() {
			conn, err := net.Dial("tcp", c.Addrs()[0])
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			a := anything{rand.New(rand.NewPCG(1, uint64(i))), l}
			for range 300 {
				if err := a.request(conn); err != nil {
					t.Errorf("client %d: %.600s", i, err)
					return
				}
			}
		})
	}
	clients.Wait()
}
