package share

import (
	"fmt"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/share/window"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// maxKeptWaits bounds keptWaits, at about 4 MiB.
const maxKeptWaits = 20_000

// waits is the retry backoff state that an idle share-partition's actor leaves to its successor in the same leader epoch.
// Without it, a consumer that runs only briefly would start each wait again, and never get the record.
type waits struct {
	log   wal.GroupID
	epoch kafka.LeaderEpoch
	list  []window.Wait
}

// keptWaits holds the waits of a node's share-partitions that have no actor. Evicting an entry only prolongs its backoffs.
type keptWaits struct {
	of   map[message.ShareKey]*waits
	size int
}

func (k *keptWaits) put(key message.ShareKey, w *waits) {
	if w == nil {
		return
	}
	if k.of == nil || k.size+1+len(w.list) > maxKeptWaits {
		*k = keptWaits{of: map[message.ShareKey]*waits{}}
	}
	k.of[key] = w
	k.size += 1 + len(w.list)
}

// take removes and returns a share-partition's waits. It returns nil if another leader may have added some.
func (k *keptWaits) take(at message.SharePart, epoch kafka.LeaderEpoch) *waits {
	w := k.of[at.ShareKey]
	if w == nil {
		return nil
	}
	delete(k.of, at.ShareKey)
	k.size -= 1 + len(w.list)
	if w.log != at.Log || w.epoch != epoch {
		return nil
	}
	return w
}

// resumeWaits continues the predecessor's waits. If they are unknown, any record may just have failed.
func (p *partition) resumeWaits() {
	p.configure(p.config())
	list := []window.Wait{{First: p.w.Start(), Last: p.w.End() - 1, Since: p.now()}}
	if p.inherited != nil {
		list = p.inherited.list
	}
	p.w.Resume(list)
	p.inherited = nil
}

// leftWaits returns the waits for the successor, or nil.
func (p *partition) leftWaits() *waits {
	if p.w == nil {
		return p.inherited
	}
	if list, ok := p.w.Waits(); ok && p.idle {
		return &waits{p.at.Log, p.epoch, list}
	}
	return nil
}

// refresh applies the group's current settings and ends the waits that are over.
func (p *partition) refresh() config.ShareGroup {
	c := p.config()
	p.configure(c)
	p.w.EndWaits(p.now())
	switch {
	case !c.Backoff.On(), p.w.Backlog() < window.MaxBacklog*9/10: // the margin keeps the condition from flapping
		p.clearBacklog()
	case p.backlog == "" && p.w.Backlog() >= window.MaxBacklog && !p.w.NextDue().IsZero():
		p.raiseBacklog()
	}
	return c
}

func (p *partition) raiseBacklog() {
	topic := p.node.View.Image().ByID[p.at.Topic]
	if topic == nil {
		return
	}
	p.backlog = fmt.Sprintf("%s-%d, share group %q", topic.Name, p.at.Index, p.at.Group)
	p.node.Health.Conditions.Raise(health.RetryBacklogFull, health.Condition{Subject: p.backlog,
		Problem: p.backlog + ": so many records have failed that new ones wait until the oldest are completed",
		Advice:  "correct what makes the consumers fail, or lower " + config.RetryBackoff + " and " + config.RetryBackoffMax})
}

func (p *partition) clearBacklog() {
	if p.backlog != "" {
		p.node.Health.Conditions.Clear(health.RetryBacklogFull, p.backlog)
		p.backlog = ""
	}
}

// waiting returns how many records may still wait for a retry. The state has only the time of its last write, so
// this includes records that have just become due; but in a group that nobody reads, it falls to 0. f may be nil.
func (f *facts) waiting(b config.Backoff, now time.Time) (records int64) {
	if f == nil || !b.On() {
		return 0
	}
	age := now.Sub(time.UnixMilli(f.written))
	for _, x := range f.batches {
		if x.State == window.Available && x.Deliveries > 0 && age < b.After(x.Deliveries) {
			records += x.Last - x.First + 1
		}
	}
	return records
}
