package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/metric"
	"chronik/protocol/acl"
)

// statsAge is how long the inspector caches the node's metrics.
const statsAge = time.Second

// inspection is a query to an inspector.
type inspection struct {
	Stats   bool `json:"stats,omitempty"`
	Clients bool `json:"clients,omitempty"`
	Latency bool `json:"latency,omitempty"`
	History bool `json:"history,omitempty"`
	// Actors asks for the busiest actors (actors.go). If it is set, all other fields are ignored.
	Actors bool `json:"actors,omitempty"`
	// Traffic names the topics whose counters are wanted.
	Traffic []string `json:"traffic,omitempty"`
	// Topic and Partitions name the replicas to describe.
	Topic      string  `json:"topic,omitempty"`
	Partitions []int32 `json:"partitions,omitempty"`
}

// findings answers an inspection.
type findings struct {
	Stats     *nodeStats              `json:"stats,omitempty"`
	Traffic   map[string]counter      `json:"traffic,omitempty"`
	Replicas  map[int32]*replicaState `json:"replicas,omitempty"`
	Clients   []connectedClient       `json:"clients,omitempty"`
	Latency   []stages                `json:"latency,omitempty"`
	History   []period                `json:"history,omitempty"`
	Actors    []busyActor             `json:"actors,omitempty"`
	Mailboxes map[string]*mailbox     `json:"mailboxes,omitempty"`
	// Unlisted is how many connections Clients leaves out.
	Unlisted int `json:"unlisted,omitempty"`
}

// nodeStats has a node's gauges, and its counters since its start.
type nodeStats struct {
	TimeMs      int64 `json:"time_ms"`
	BytesIn     int64 `json:"bytes_in"`
	BytesOut    int64 `json:"bytes_out"`
	Connections int64 `json:"connections"`
	DiskFree    int64 `json:"disk_free"`
	DiskTotal   int64 `json:"disk_total"`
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

// replicaState is a replica's self-reported Raft and log state. Only a leader sets Progress.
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

// inspector is the actor that answers inspections. It may block. Unless it is asked, it only samples its history.
type inspector struct {
	node    *actors.Node
	read    time.Time
	metrics parsedMetrics
	traces  []*message.ProduceTrace // oldest first
	history history
	stopped bool

	watchers   []message.ReplyTo
	watchBegan time.Time
}

// parsedMetrics is what the console takes from /metrics.
type parsedMetrics struct {
	stats     nodeStats
	traffic   map[string]int64    // by topic
	mailboxes map[string]*mailbox // by kind
}

func startInspector(node *actors.Node) {
	props := node.Runtime.Props(actors.KindInspector, func() actor.Actor { return &inspector{node: node} })
	node.Inspector.Store(node.Runtime.System.Root.Spawn(props))
}

func (in *inspector) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		in.history.last = in.reading()
		in.after(ctx, in.history.untilSample(), &takeSample{})
	case *takeSample:
		if !in.stopped {
			in.history.add(in.reading())
			in.after(ctx, in.history.untilSample(), m)
		}
	case *stopSampling:
		in.stopped = true
	case *endWatch:
		in.endWatch(ctx)
	case *message.ProduceTrace:
		in.addTrace(m)
	case *message.Inspect:
		var q inspection
		if json.Unmarshal(m.Query, &q) != nil {
			reply(ctx, m.ReplyTo, findings{})
		} else if q.Actors {
			in.watch(ctx, m.ReplyTo)
		} else {
			reply(ctx, m.ReplyTo, in.answer(q))
		}
	}
}

// after sends the inspector a message later.
func (in *inspector) after(ctx actor.Context, d time.Duration, m any) {
	root, self := ctx.ActorSystem().Root, ctx.Self()
	time.AfterFunc(d, func() { root.Send(self, m) })
}

func reply(ctx actor.Context, to message.ReplyTo, f findings) {
	answer, _ := json.Marshal(f) // cannot fail for these types
	to.Send(ctx, &message.InspectReply{Answered: message.Answered{Token: to.Token}, Answer: answer})
}

func (in *inspector) readMetrics() {
	if time.Since(in.read) > statsAge {
		var page bytes.Buffer
		in.node.Metrics.WritePrometheus(&page)
		in.read, in.metrics = time.Now(), parseMetrics(page.String())
		in.metrics.stats.TimeMs = in.read.UnixMilli()
	}
}

func (in *inspector) answer(q inspection) findings {
	f := findings{Traffic: map[string]counter{}, Replicas: in.replicas(q.Topic, q.Partitions)}
	if q.Stats || len(q.Traffic) > 0 {
		in.readMetrics()
	}
	if q.History {
		f.History = in.history.all(in.reading())
	}
	if q.Latency {
		f.Latency = in.sample()
	}
	if q.Clients {
		f.Clients, f.Unlisted = in.clients()
	}
	if q.Stats {
		f.Stats = &in.metrics.stats
	}
	for _, topic := range q.Traffic {
		// A topic without a counter has had no traffic, unless some topics share one.
		if n, counted := in.metrics.traffic[topic]; counted || !in.sharesCounters() {
			f.Traffic[topic] = counter{int32(in.node.View.NodeID), in.metrics.stats.TimeMs, n}
		}
	}
	return f
}

func (in *inspector) sharesCounters() bool {
	_, shared := in.metrics.traffic[metric.OtherTopics]
	return shared
}

func parseMetrics(page string) parsedMetrics {
	var s nodeStats
	traffic, mailboxes := map[string]int64{}, map[string]*mailbox{}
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
		queue := func() *mailbox {
			mailboxes[label("kind")] = cmp.Or(mailboxes[label("kind")], &mailbox{})
			return mailboxes[label("kind")]
		}
		switch {
		case plain[name] != nil:
			*plain[name] += int64(value)
		case name == "chronik_mailbox_depth":
			queue().Depth = int64(value)
		case name == "chronik_mailbox_depth_max":
			queue().Peak = int64(value)
		case name == "chronik_topic_bytes_received_total":
			traffic[label("topic")] = int64(value)
		}
	}
	if s.DiskTotal <= 0 {
		s.DiskFree, s.DiskTotal = -1, -1
	}
	return parsedMetrics{s, traffic, mailboxes}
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
		answer, _ := future.Result()
		r, ok := answer.(*message.DescribeReplicaReply)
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
	ctx, cancel := c.partContext()
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	out := map[int32]findings{}
	if c.admin.Access.DeniesOnCluster(ctx, acl.Describe) {
		c.noteMissing(what, kerr.ClusterAuthorizationFailed)
		return out
	}
	for _, node := range nodes {
		all.Go(func() {
			f, err := c.inspectNode(ctx, node, query)
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, kerr.ClusterAuthorizationFailed) {
				c.noteMissing(what, err)
			} else if err != nil {
				c.noteMissing(fmt.Sprintf("%s of node %d", what, node), err)
			} else {
				out[node] = f
			}
		})
	}
	all.Wait()
	return out
}

func (c *call) inspectNode(ctx context.Context, node int32, query []byte) (f findings, err error) {
	answer, err := c.admin.Nodes.Inspect(ctx, node, query)
	if err == nil {
		err = json.Unmarshal(answer, &f)
	}
	return f, err
}
