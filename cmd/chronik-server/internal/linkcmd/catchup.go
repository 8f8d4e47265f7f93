package linkcmd

import (
	"fmt"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
)

// catchUp decides when the mirrors contain everything that the source had when the wait began. A lag of 0 is no such test:
// it may be stale, and a busy source never reaches it.
type catchUp struct {
	goals   map[admin.TopicPartition]*catchUpGoal
	offsets freshness
}

// freshness detects, without comparing clocks, that a timestamp reported by the cluster stems from a request sent after
// the wait began. That takes three increasing values: the first predates the wait, and the second may come from a request
// that was already in flight.
type freshness struct {
	last kafka.Timestamp
	seen int
}

func (f *freshness) observe(t kafka.Timestamp) {
	if f.seen == 0 || t > f.last {
		f.last, f.seen = t, f.seen+1
	}
}

func (f *freshness) fresh() bool { return f.seen >= 3 }

// catchUpGoal is the source end offset that a mirror partition must reach. It is fixed once contact is fresh.
type catchUpGoal struct {
	contact freshness
	end     kafka.Offset
}

func (g *catchUpGoal) reached(p admincall.LinkPartitionInfo) bool {
	if !g.contact.fresh() && p.Lag.Records >= 0 && p.SourceEnd >= 0 {
		g.contact.observe(p.Contact - p.Contact%contactPrecision)
		g.end = p.SourceEnd
	}
	return g.contact.fresh() && p.End >= g.end
}

// contactPrecision is the granularity, in milliseconds, to which contact times are rounded down. Nodes derive them from a
// duration, so they jitter.
const contactPrecision = 100

// observe processes a link status that includes all partitions. It describes what is still outstanding, or returns "" once
// the link has caught up. It fails if waiting cannot help.
func (c *catchUp) observe(l *admincall.LinkInfo) (waiting string, err error) {
	if l.State == admincall.LinkPaused || l.State == admincall.LinkDeleted {
		return "", fmt.Errorf("link %s cannot catch up: it is %s", l.Name, l.State)
	}
	for _, item := range l.Checklist {
		if item.Name == checklist.Wiped.Name {
			return "", fmt.Errorf("link %s cannot catch up: %s", l.Name, item.Text())
		}
	}
	if c.goals == nil {
		c.goals = map[admin.TopicPartition]*catchUpGoal{}
	}
	behind := 0
	for _, t := range l.Topics {
		if t.State == cluster.Promoted || t.State == cluster.Orphaned || t.DivergedFrom != "" {
			continue
		}
		if t.Stopped > 0 {
			return "", fmt.Errorf("link %s cannot catch up: topic %s has %s", l.Name, t.Name,
				term.Plural(t.Stopped, "stopped partition"))
		}
		behind += t.PartitionCount
		for _, p := range t.Partitions {
			key := admin.TopicPartition{Topic: t.Name, Partition: p.Partition}
			if c.goals[key] == nil {
				c.goals[key] = &catchUpGoal{}
			}
			if c.goals[key].reached(p) {
				behind--
			}
		}
	}
	if l.State == admincall.LinkFailing { // it may not know all topics
		return "waiting for the source: " + l.Problem, nil
	}
	if behind == 0 {
		return c.awaitOffsets(l), nil
	}
	c.offsets = freshness{} // earlier passes did not cover a new mirror
	return fmt.Sprintf("waiting for %s; lag: %s", term.Plural(behind, "partition"), lagText(l)), nil
}

// awaitOffsets returns a wait message until the group offsets have been synced afresh. It is called only after the records
// have caught up, since copied offsets are capped at the mirrors' end offsets.
func (c *catchUp) awaitOffsets(l *admincall.LinkInfo) (waiting string) {
	for _, x := range l.Syncs {
		if x.Kind == admincall.SyncOffsets && len(unpromoted(l)) > 0 {
			c.offsets.observe(x.Last)
			if !c.offsets.fresh() {
				return strings.TrimSuffix("waiting for group offsets: "+x.Problem, ": ")
			}
		}
	}
	return ""
}
