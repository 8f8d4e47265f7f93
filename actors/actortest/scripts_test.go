//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// TestClusterScripts runs the scripts in testdata/clusters, which show what happens to whole clusters and
// what their clients see. They do not show what is random, such as who is elected.
func TestClusterScripts(t *testing.T) {
	datadriven.Walk(t, "../../testdata/clusters", func(t *testing.T, path string) {
		s := &script{t: t}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			out := s.run(d)
			if s.c != nil && s.c.Violation != nil {
				d.Fatalf(t, "%v", s.c.Violation)
			}
			return out
		})
	})
}

// soon is how long clients and replicas of a script have for what they are to reach.
const soon = 20 * time.Second

type script struct {
	t      *testing.T
	c      *Cluster
	client *Client
	sent   int
	read   []string
	told   []string // by the nodes' logs, and what happened to them
}

// padding is behind the text of records that are to be large.
var padding = strings.Repeat(".", 16<<10)

func (s *script) run(d *datadriven.TestData) string {
	switch d.Cmd {
	case "cluster":
		var n int
		d.ScanArgs(s.t, "n", &n)
		s.c = NewCluster(1, n)
		cryptotest.SetGlobalRandom(s.t, 1)
		Watch(s.c)
		s.client = s.c.NewClient("script")
		s.c.Tell(func(line string) { s.told = append(s.told, line) })
		for _, n := range s.c.Nodes {
			n.Start()
		}
	case "create": // topic t, with one partition on all nodes
		made := false
		s.client.CreateTopic("t", 1, int16(len(s.c.Nodes)), func() { made = true })
		return s.within(&made)
	case "crash", "lose-power", "start", "isolate", "stop", "stall-disk":
		for _, n := range s.nodes(d) {
			s.fault(d.Cmd, n)
		}
	case "heal":
		s.c.Net.Heal()
	case "wait":
		var seconds int
		d.ScanArgs(s.t, "seconds", &seconds)
		s.c.RunFor(time.Duration(seconds) * time.Second)
	case "produce":
		return s.send("")
	case "fill": // the log of each node so often, with large records
		var times int64
		d.ScanArgs(s.t, "times", &times)
		k := s.c.Knobs.WAL
		for size := int64(0); size < times*k.FileSize*int64(k.Files); size += int64(len(padding)) {
			if out := s.send(padding); out != "ok" {
				return out
			}
		}
	case "said": // a node, in its log
		who := fmt.Sprintf("node %d ", s.nodes(d)[0].ID)
		for _, line := range s.told {
			if strings.Contains(line, who) && strings.Contains(line, d.Input) {
				return "ok"
			}
		}
		return "no"
	case "hand-over": // the leadership of topic t, to a node
		return s.handOver(s.nodes(d)[0])
	case "ask": // a node, once, what it knows of topic t
		out, told := "no answer", false
		s.ask(s.nodes(d)[0], func(what string) { out, told = what, true })
		s.within(&told)
		return out
	case "read":
		s.read = nil
		done := false
		s.fetch(0, &done)
		if out := s.within(&done); out != "ok" {
			return out
		}
		return s.short()
	default:
		d.Fatalf(s.t, "no such command")
	}
	return "ok"
}

// send produces the next record.
func (s *script) send(more string) string {
	acked := false
	s.sent++
	s.produce(fmt.Sprintf("record %d%s", s.sent, more), 0, &acked)
	return s.within(&acked)
}

// short is what was read; of many records those in the middle are counted, as long as each is the one that belongs there.
func (s *script) short() string {
	last := len(s.read) - 1
	if last < 10 {
		return strings.Join(s.read, "\n")
	}
	for i, r := range s.read {
		if r != fmt.Sprintf("%d: record %d", i, i+1) {
			return fmt.Sprintf("at place %d is %.100s", i, r)
		}
	}
	return fmt.Sprintf("%s\n(%d more)\n%s", s.read[0], last-1, s.read[last])
}

func (s *script) handOver(to *Node) string {
	for range 20 {
		leader := s.leader()
		if leader == KafkaAddr(to.ID) {
			return "ok"
		}
		for _, n := range s.c.Nodes {
			if KafkaAddr(n.ID) == leader {
				n.Transfer(to.View().Image().Topics["t"].Partition(0).Group)
			}
		}
		s.c.RunFor(time.Second)
	}
	return "another one leads"
}

func (s *script) within(what *bool) string {
	if s.c.RunUntil(soon, func() bool { return *what }) {
		return "ok"
	}
	s.client = s.c.NewClient("script") // nobody listens to the old one any more
	return "no answer within 20 seconds"
}

// nodes are named by numbers, or by what they are: leader, followers, all.
func (s *script) nodes(d *datadriven.TestData) (out []*Node) {
	for _, a := range d.CmdArgs {
		for _, n := range s.c.Nodes {
			leads := s.leader() == KafkaAddr(n.ID)
			switch a.Key {
			case "all", fmt.Sprint(n.ID):
				out = append(out, n)
			case "leader":
				if leads {
					out = append(out, n)
				}
			case "followers":
				if !leads {
					out = append(out, n)
				}
			}
		}
	}
	if len(out) == 0 {
		d.Fatalf(s.t, "no such node")
	}
	return out
}

func (s *script) leader() (addr string) {
	found := false
	var ask func()
	ask = func() {
		s.client.leader("t", 0, func(a string) {
			if addr = a; a != "" {
				found = true
				return
			}
			s.c.After(pause, ask)
		})
	}
	ask()
	s.c.RunUntil(soon, func() bool { return found })
	return addr
}

func (s *script) fault(what string, n *Node) {
	switch what {
	case "crash":
		n.CrashKeeping(1)
	case "lose-power":
		n.CrashKeeping(0)
	case "start":
		n.Start()
	case "isolate":
		for _, x := range s.c.Nodes {
			s.c.Net.Cut(n.ID, x.ID)
			s.c.Net.Cut(x.ID, n.ID)
		}
	case "stop":
		n.Hold(false, 10*time.Second)
	case "stall-disk":
		n.Hold(true, 10*time.Second)
	}
}

// produce sends one record to the leader of the moment, again and again until it is acknowledged. It is no idempotent producer:
// where an answer may be lost a story must not read.
func (s *script) produce(value string, after time.Duration, acked *bool) {
	client := s.client
	again := func() {
		if client == s.client {
			s.produce(value, pause, acked)
		}
	}
	s.c.After(after, func() {
		client.leader("t", 0, func(addr string) {
			if addr == "" {
				again()
				return
			}
			req := kmsg.NewPtrProduceRequest()
			req.Version, req.Acks, req.TimeoutMillis = 8, -1, 3000
			t := kmsg.NewProduceRequestTopic()
			t.Topic = "t"
			p := kmsg.NewProduceRequestTopicPartition()
			p.Records = batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: []byte(value)}})
			t.Partitions = append(t.Partitions, p)
			req.Topics = append(req.Topics, t)
			client.Ask(addr, req, func(r kmsg.Response, err error) {
				if err != nil {
					again()
					return
				}
				if code := kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); code != kerror.None {
					again()
					return
				}
				*acked = true
			})
		})
	})
}

// ask tells of a node's answer to Metadata.
func (s *script) ask(n *Node, told func(string)) {
	req, t := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	req.Version, t.Topic = 9, kmsg.StringPtr("t")
	req.Topics = append(req.Topics, t)
	// A connection from before a crash may still look open.
	s.c.NewClient("asker").Ask(KafkaAddr(n.ID), req, func(r kmsg.Response, err error) {
		if err != nil {
			told("hung up")
			return
		}
		x := r.(*kmsg.MetadataResponse).Topics[0]
		told(fmt.Sprintf("%v, %d partitions", kerror.Code(x.ErrorCode), len(x.Partitions)))
	})
}

// fetch reads the topic from an offset to its end.
func (s *script) fetch(offset int64, done *bool) {
	client := s.client
	again := func() { s.c.After(pause, func() { s.fetch(offset, done) }) }
	client.leader("t", 0, func(addr string) {
		if addr == "" {
			again()
			return
		}
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.MaxBytes, req.SessionEpoch = 11, 1<<20, -1
		t := kmsg.NewFetchRequestTopic()
		t.Topic = "t"
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = offset, 1<<20, -1
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		client.Ask(addr, req, func(r kmsg.Response, err error) {
			if err != nil || len(r.(*kmsg.FetchResponse).Topics) == 0 || r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				again()
				return
			}
			x := r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			for raw := x.RecordBatches; len(raw) > 0; {
				h, ok := batch.ParseHeader(raw)
				if !ok || h.Size > len(raw) {
					s.c.Fail("a batch that does not parse")
					return
				}
				for rec, err := range batch.Records(raw[:h.Size]) {
					if err != nil {
						s.c.Fail("%v", err)
						return
					}
					s.read = append(s.read, fmt.Sprintf("%d: %s", rec.Offset, strings.TrimSuffix(string(rec.Value), padding)))
					offset = int64(rec.Offset) + 1
				}
				raw = raw[h.Size:]
			}
			if *done = offset >= x.HighWatermark; !*done {
				again()
			}
		})
	})
}
