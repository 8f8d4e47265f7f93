package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/metric"
)

// statsAge is how long one reading of a node's metrics serves all who ask.
const statsAge = time.Second

// inspection is a query to an inspector.
type inspection struct {
	Stats   bool `json:"stats,omitempty"`
	Clients bool `json:"clients,omitempty"`
	Latency bool `json:"latency,omitempty"`
	// Traffic names the topics whose counters are wanted.
	Traffic []string `json:"traffic,omitempty"`
	// Topic and Partitions name the replicas to describe.
	Topic      string  `json:"topic,omitempty"`
	Partitions []int32 `json:"partitions,omitempty"`
}

// findings answers an inspection.
type findings struct {
	Stats    *nodeStats              `json:"stats,omitempty"`
	Traffic  map[string]counter      `json:"traffic,omitempty"`
	Replicas map[int32]*replicaState `json:"replicas,omitempty"`
	Clients  []connectedClient       `json:"clients,omitempty"`
	Latency  []stages                `json:"latency,omitempty"`
	// Unlisted is how many connections Clients leaves out.
	Unlisted int `json:"unlisted,omitempty"`
}

// nodeStats has a node's counters since its start. Rates and quantiles follow from two readings.
type nodeStats struct {
	TimeMs      int64 `json:"time_ms"`
	BytesIn     int64 `json:"bytes_in"`
	BytesOut    int64 `json:"bytes_out"`
	Connections int64 `json:"connections"`
	DiskFree    int64 `json:"disk_free"`
	DiskTotal   int64 `json:"disk_total"`
	// Produce and Fsync are cumulative histograms.
	Produce   []bucket            `json:"produce"`
	Fsync     []bucket            `json:"fsync"`
	Mailboxes map[string]*mailbox `json:"mailboxes"`
}

type bucket struct {
	Seconds float64 `json:"seconds"`
	Count   int64   `json:"count"`
}

type mailbox struct {
	Depth int64 `json:"depth"`
	Peak  int64 `json:"peak"`
}

type counter struct {
	Node   int32 `json:"node"`
	TimeMs int64 `json:"time_ms"`
	Bytes  int64 `json:"bytes"`
}

// replicaState is what a replica says of itself. Only a leader has Progress.
type replicaState struct {
	Node          int32      `json:"node"`
	Leader        bool       `json:"leader"`
	Term          int32      `json:"term"`
	Commit        int64      `json:"commit_index"`
	HighWatermark int64      `json:"high_watermark"`
	LogEnd        int64      `json:"log_end"`
	SizeBytes     int64      `json:"size_bytes"`
	Progress      []progress `json:"progress,omitempty"`
}

type progress struct {
	Node    int32 `json:"node"`
	Match   int64 `json:"match_index"`
	Learner bool  `json:"learner"`
}

// inspector is the actor that answers inspections. It may block, and does nothing unless it is asked.
type inspector struct {
	node    *actors.Node
	read    time.Time
	stats   *nodeStats
	traffic map[string]int64
	traces  []*message.ProduceTrace // oldest first
}

func startInspector(node *actors.Node) {
	props := node.Runtime.Props(actors.KindTelemetry, func() actor.Actor { return &inspector{node: node} })
	node.Inspector.Store(node.Runtime.System.Root.Spawn(props))
}

func (in *inspector) Receive(ctx actor.Context) {
	if t, ok := ctx.Message().(*message.ProduceTrace); ok {
		in.addTrace(t)
	}
	m, ok := ctx.Message().(*message.Inspect)
	if !ok {
		return
	}
	var q inspection
	var f findings
	if json.Unmarshal(m.Query, &q) == nil {
		f = in.answer(q)
	}
	answer, _ := json.Marshal(f) // has no value that JSON lacks
	m.Send(ctx, &message.InspectReply{Answered: message.Answered{Token: m.Token}, Answer: answer})
}

func (in *inspector) answer(q inspection) findings {
	f := findings{Traffic: map[string]counter{}, Replicas: in.replicas(q.Topic, q.Partitions)}
	if (q.Stats || len(q.Traffic) > 0) && time.Since(in.read) > statsAge {
		var page bytes.Buffer
		in.node.Metrics.WritePrometheus(&page)
		in.read = time.Now()
		in.stats, in.traffic = parseMetrics(page.String())
		in.stats.TimeMs = in.read.UnixMilli()
	}
	if q.Latency {
		f.Latency = in.sample()
	}
	if q.Clients {
		f.Clients, f.Unlisted = in.clients()
	}
	if q.Stats {
		f.Stats = in.stats
	}
	for _, topic := range q.Traffic {
		// A topic without a counter has had no traffic, unless some topics share one.
		if n, counted := in.traffic[topic]; counted || !in.sharesCounters() {
			f.Traffic[topic] = counter{int32(in.node.View.NodeID), in.stats.TimeMs, n}
		}
	}
	return f
}

func (in *inspector) sharesCounters() bool {
	_, shared := in.traffic[metric.OtherTopics]
	return shared
}

func parseMetrics(page string) (*nodeStats, map[string]int64) {
	s := &nodeStats{Produce: []bucket{}, Fsync: []bucket{}, Mailboxes: map[string]*mailbox{}}
	traffic := map[string]int64{}
	plain := map[string]*int64{"chronik_record_bytes_received_total": &s.BytesIn,
		"chronik_record_bytes_sent_total": &s.BytesOut, "chronik_connections": &s.Connections,
		"chronik_disk_free_bytes": &s.DiskFree, "chronik_disk_total_bytes": &s.DiskTotal}
	for line := range strings.SplitSeq(page, "\n") {
		at := strings.LastIndexByte(line, ' ')
		value, err := strconv.ParseFloat(line[at+1:], 64)
		if at < 0 || err != nil {
			continue
		}
		name, labels, _ := strings.Cut(line[:at], "{")
		label := func(key string) string { // none of those read here has a value that needs escaping
			_, rest, _ := strings.Cut(labels, key+`="`)
			text, _, _ := strings.Cut(rest, `"`)
			return text
		}
		observe := func(h *[]bucket) {
			if bound, err := strconv.ParseFloat(label("le"), 64); err == nil && !math.IsInf(bound, 0) {
				*h = append(*h, bucket{bound, int64(value)})
			}
		}
		queue := func() *mailbox {
			s.Mailboxes[label("kind")] = cmp.Or(s.Mailboxes[label("kind")], &mailbox{})
			return s.Mailboxes[label("kind")]
		}
		switch {
		case plain[name] != nil:
			*plain[name] += int64(value)
		case name == "chronik_request_seconds_bucket" && label("api") == "Produce":
			observe(&s.Produce)
		case name == "chronik_wal_commit_seconds_bucket":
			observe(&s.Fsync)
		case name == "chronik_mailbox_depth":
			queue().Depth = int64(value)
		case name == "chronik_mailbox_depth_max":
			queue().Peak = int64(value)
		case name == "chronik_topic_bytes_received_total":
			traffic[label("topic")] = int64(value)
		}
	}
	return s, traffic
}

func (in *inspector) replicas(topic string, partitions []int32) map[int32]*replicaState {
	view, system := in.node.View, in.node.Runtime.System
	im := view.Image()
	t := im.Topics[topic]
	if t == nil {
		return nil
	}
	asked := map[int32]*actor.Future{}
	for _, index := range partitions[:min(len(partitions), pageSize)] {
		if p := t.Partition(index); p != nil && asked[index] == nil {
			if replica := view.Replica(p.Group); replica != nil {
				asked[index] = actor.NewFuture(system, partTimeout/2)
				system.Root.Send(replica, &message.DescribeReplica{ReplyTo: message.ReplyTo{PID: asked[index].PID()}})
			}
		}
	}
	out := map[int32]*replicaState{}
	for index, future := range asked {
		reply, _ := future.Result()
		r, ok := reply.(*message.DescribeReplicaReply)
		if !ok || r.Reason != 0 {
			continue
		}
		s := &replicaState{Node: int32(view.NodeID), Leader: r.Leader, Term: int32(r.LeaderEpoch),
			Commit: int64(r.Commit), HighWatermark: int64(r.HighWatermark), LogEnd: int64(r.LogEnd), SizeBytes: r.SizeBytes}
		for _, v := range r.Voters {
			if n := im.NodeByReplica(v.Replica); n != nil {
				s.Progress = append(s.Progress, progress{int32(n.ID), v.LogEnd - 1, v.Learner})
			}
		}
		out[index] = s
	}
	return out
}

// inspect asks the inspectors of nodes, and notes those that do not answer.
func (c *call) inspect(what string, nodes []int32, q inspection) map[int32]findings {
	query, _ := json.Marshal(q)
	ctx, cancel := c.brief()
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	out := map[int32]findings{}
	for _, node := range nodes {
		all.Go(func() {
			f, err := c.inspectNode(ctx, node, query)
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, kerr.ClusterAuthorizationFailed) {
				c.lacks(what, err)
			} else if err != nil {
				c.lacks(fmt.Sprintf("%s of node %d", what, node), err)
			} else {
				out[node] = f
			}
		})
	}
	all.Wait()
	return out
}

func (c *call) inspectNode(ctx context.Context, node int32, query []byte) (f findings, err error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	req.UnknownTags.Set(message.InspectTag, query)
	resp, err := req.RequestWith(ctx, c.cl.Broker(int(node)))
	if err != nil {
		return f, err
	}
	err = cmp.Or(kerr.ErrorForCode(resp.ErrorCode), errors.New("its console is off, or it runs an older version"))
	resp.UnknownTags.Each(func(tag uint32, b []byte) {
		if tag == message.InspectTag {
			err = json.Unmarshal(b, &f)
		}
	})
	return f, err
}
