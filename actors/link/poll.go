package link

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
)

const pollTimeout = 2 * time.Second

// pollRequest asks a node about the partitions that it leads, provided that its image has reached Index.
type pollRequest struct {
	Topics []string  `json:"Topics"`
	Index  wal.Index `json:"Index,omitempty"`
}

// reports holds the partition leaders' answers to a poll. Partitions whose leaders did not answer are absent.
type reports map[wal.GroupID]*message.MirrorReport

// poll asks all online brokers for reports on ts. It finishes as soon as every partition has a report, or all calls have
// ended.
func poll(h *host, ts topics, index wal.Index, done func(reports)) {
	im := h.image()
	view := h.node.View
	got := reports{}
	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(im.Nodes)), func(id kafka.NodeID) bool {
		return im.IsController(id) || !view.Online(id)
	})
	if len(ts) == 0 || len(nodes) == 0 {
		done(got)
		return
	}
	left := len(nodes)
	collect := func(list []message.MirrorReport, _ error) { // a failure shows as missing reports
		if left == 0 {
			return
		}
		for i := range list {
			r := &list[i]
			if old := got[r.Group]; r.Epoch >= view.Leader(r.Group).Epoch() && (old == nil || old.Epoch < r.Epoch) {
				got[r.Group] = r
			}
		}
		left--
		if left == 0 || len(got) >= ts.partitions() {
			left = 0
			done(got)
		}
	}
	request := &pollRequest{Topics: ts.names(), Index: index}
	for _, id := range nodes {
		if id == view.NodeID {
			h.describeMirrors(request, collect)
			continue
		}
		h.call(id, pollTimeout, pollCall, must.JSON(request), func(body json.RawMessage, err error) {
			var list []message.MirrorReport
			if json.Unmarshal(body, &list) != nil {
				list = nil
			}
			collect(list, err)
		})
	}
}

func (h *host) describeMirrors(r *pollRequest, done func([]message.MirrorReport, error)) {
	if h.image().Index < r.Index {
		done(nil, errors.New("the node's metadata are behind"))
		return
	}
	build := func(to message.ReplyTo) *message.DescribeMirrors {
		return &message.DescribeMirrors{ReplyTo: to, Topics: r.Topics}
	}
	ask.For(h.box, h.node.Mirrors, pollTimeout, build, func(got *message.DescribeMirrorsReply, err error) {
		if err != nil {
			done(nil, errors.New("request to the mirror manager timed out"))
			return
		}
		done(got.Partitions, nil)
	})
}

// failedSince reports whether a partition has a problem, and had none in earlier reports.
func (rs reports) failedSince(earlier reports) bool {
	for group, r := range rs {
		if old := earlier[group]; r.Problem != "" && old != nil && old.Problem == "" {
			return true
		}
	}
	return false
}

// restarts returns how many offsets a topic's first copy has skipped, and whether a restarted partition has yet to catch up.
func (rs reports) restarts(t *cluster.Topic) (skipped int64, behind bool) {
	for _, p := range t.Partitions {
		if r := rs[p.Group]; r != nil && r.Position.FirstCopy.Skipped > 0 {
			skipped += r.Position.FirstCopy.Skipped
			behind = behind || r.Position.FirstCopy.Phase == message.CatchingUp
		}
	}
	return skipped, behind
}

// ends returns the committed ends of topics by partition; NoOffset means unknown.
func (rs reports) ends(ts topics) map[string][]kafka.Offset {
	all := map[string][]kafka.Offset{}
	for _, t := range ts {
		for _, p := range t.Partitions {
			end := kafka.NoOffset
			if r := rs[p.Group]; r != nil {
				end = r.Position.End
			}
			all[t.Name] = append(all[t.Name], end)
		}
	}
	return all
}

// fencedEnds returns the ends of a fenced topic, or nil while they can still move.
func (rs reports) fencedEnds(t *cluster.Topic) (ends []kafka.Offset) {
	for _, p := range t.Partitions {
		r := rs[p.Group]
		if r == nil {
			return nil
		}
		at := &r.Position
		if at.Fenced != t.Mirror.Generation || at.Promoted >= at.Fenced || at.Stable != at.End || at.Next != at.End {
			return nil
		}
		ends = append(ends, at.End)
	}
	return ends
}

// cutover returns a Cutover with the topic's reported end offsets, here and at the source.
func (rs reports) cutover(t *cluster.Topic) *cluster.Cutover {
	c := &cluster.Cutover{}
	for _, p := range t.Partitions {
		at := cluster.PartitionCutover{End: kafka.NoOffset, SourceEnd: kafka.NoOffset, Contact: kafka.NoTimestamp}
		if r := rs[p.Group]; r != nil {
			at.End = r.Position.End
			at.SourceEnd = r.SourceEnd
			at.Contact = max(r.Contact, r.Position.Synced)
		}
		c.Partitions = append(c.Partitions, at)
	}
	return c
}

// progress derives rates from successive polls.
type progress struct {
	reports reports // of the latest poll
	// known holds each partition's latest report, but keeps the previous one until a new leader has reached the source.
	known reports
	bytes int64

	sampled     time.Duration
	sampleBytes int64
	sampleLag   int64
	byteRate    float64 // per second
	catchUpRate float64 // by how many offsets the lag shrinks per second
}

func (p *progress) observe(now time.Duration, ts topics, got reports) {
	first := p.reports == nil
	known := reports{}
	lag := admincall.LinkLag{}
	for _, t := range ts {
		for _, part := range t.Partitions {
			r, old := got[part.Group], p.known[part.Group]
			lag = addLag(lag, lagOf(r))
			switch {
			case r == nil || (old != nil && r.Contact < 0):
				r = old
			case old != nil && old.Epoch == r.Epoch:
				p.bytes += max(0, r.Bytes-old.Bytes)
			case !first:
				p.bytes += r.Bytes
			}
			known[part.Group] = r
		}
	}
	p.reports, p.known = got, known
	elapsed := (now - p.sampled).Seconds()
	if !first && elapsed < 1 {
		return
	}
	p.byteRate, p.catchUpRate = 0, 0
	if !first {
		p.byteRate = float64(p.bytes-p.sampleBytes) / elapsed
		if lag.Records >= 0 && p.sampleLag >= 0 {
			p.catchUpRate = float64(p.sampleLag-lag.Records) / elapsed
		}
	}
	p.sampled = now
	p.sampleBytes = p.bytes
	p.sampleLag = lag.Records
}

// remainingMs estimates how long it takes to catch up, or returns -1.
func (p *progress) remainingMs(lag int64) int64 {
	switch {
	case lag == 0:
		return 0
	case lag < 0 || p.catchUpRate <= 0:
		return -1
	}
	return int64(float64(lag) / p.catchUpRate * 1000)
}
