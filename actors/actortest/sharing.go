package actortest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	shareGroup = "sharing"
	sharers    = 3
)

// Sharing is a share group (KIP-932) that reads the topic of a workload. Its members fetch, accept, release
// and reject records, keep some until their locks expire, leave and join again, through all faults. A
// record whose acceptance or rejection was confirmed must not be delivered again. A record that is locked
// must not be delivered to another member under the same leader. Delivery counts must rise, a released record
// must wait for its backoff, and in the end all records must be completed.
type Sharing struct {
	Delivered, Accepted int // records

	w       *Workload
	admin   *Client
	members []*sharer
	letters *letterReader             // nil: the group has no dead-letter topic
	common  bool                      // a member was assigned partition 0
	records []map[int64]*sharedRecord // by partition and offset
	groups  []wal.GroupID             // of the partitions
	// lost counts, per partition, the fetches whose responses were lost. Each may have counted as a
	// delivery.
	lost  []int
	dealt []int64 // per partition: all records below this offset were seen to be completed
}

// sharedRecord is what is known of one record.
type sharedRecord struct {
	last  *delivery // the last delivery that arrived; responses may overtake each other
	most  int16     // highest delivery count
	lost  int       // value of Sharing.lost when most was reached
	least int16     // minimum count of the next delivery, after a release was confirmed
	told  time.Duration
	due   time.Duration // earliest time of that delivery
	over  string        // how the record was completed, once that was confirmed
	mayBe bool          // it may be completed, but the response was lost

	accepted bool // a member has tried to accept it
}

// delivery is a record that was delivered to a member.
type delivery struct {
	by          *sharer
	session     *sharerSession
	offset      int64
	count       int16
	sent, heard time.Duration // when the fetch was sent, and when its response arrived; the lock began in between
	acked       time.Duration // when its acknowledgement was sent
	under       leading
	sure        bool // under was the leader during all of that time
	open        bool // not acknowledged yet
}

// leading identifies the leader of a group in a term.
type leading struct {
	node int
	life uint64
	term wal.Term
}

// NewSharing configures the group to read from the beginning, and starts its members once every node knows
// that.
func NewSharing(w *Workload) *Sharing {
	g := &Sharing{w: w, admin: w.c.NewClient("sharing-admin"), lost: make([]int, w.partitions), dealt: make([]int64, w.partitions), groups: make([]wal.GroupID, w.partitions)}
	for range w.partitions {
		g.records = append(g.records, map[int64]*sharedRecord{})
	}
	if !w.c.Knobs.DeadLetters {
		g.configure()
		return g
	}
	g.letters = &letterReader{client: w.c.NewClient("dead-letters"), check: g.checkLetter}
	g.admin.CreateTopicWith(letterTopic, 1, -1, map[string]string{config.DeadLetterEnable: "true"}, func() {
		g.letters.read()
		g.configure()
	})
	return g
}

func (g *Sharing) configure() {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = 1
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, shareGroup
	x, earliest := kmsg.NewIncrementalAlterConfigsRequestResourceConfig(), "earliest"
	x.Name, x.Op, x.Value = "share.auto.offset.reset", kmsg.IncrementalAlterConfigOpSet, &earliest
	r.Configs = append(r.Configs, x)
	if g.letters != nil {
		r.Configs = append(r.Configs, []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: config.DeadLetterTopic, Value: new(letterTopic)}, {Name: config.DeadLetterCopy, Value: new("true")}}...)
	}
	if b := g.w.c.Knobs.Backoff; b.On() {
		r.Configs = append(r.Configs, []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: config.RetryBackoff, Value: new(fmt.Sprint(b.First.Milliseconds()))},
			{Name: config.RetryBackoffMax, Value: new(fmt.Sprint(b.Max.Milliseconds()))}}...)
	}
	req.Resources = append(req.Resources, r)
	g.admin.Ask(g.admin.anyBroker(), req, func(r kmsg.Response, err error) {
		if err != nil || r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
			g.w.c.After(pause, g.configure)
			return
		}
		g.begin()
	})
}

func (g *Sharing) begin() {
	for _, n := range g.w.c.Nodes {
		if v := n.View(); v == nil || v.Image().GroupConfigs[shareGroup] == nil || v.Image().Topics[g.w.Topic] == nil {
			g.w.c.After(pause, g.begin)
			return
		}
	}
	for i, p := range g.w.c.Nodes[0].View().Image().Topics[g.w.Topic].Partitions {
		g.groups[i] = p.Group
	}
	for i := range sharers {
		m := &sharer{g: g, name: fmt.Sprintf("sharer-%d", i), client: g.w.c.NewClient(fmt.Sprintf("sharer-%d", i)), sessions: map[string]*sharerSession{}, addrs: map[int32]string{}}
		g.members = append(g.members, m)
		m.begin()
	}
}

// leader returns the leader of a partition in the newest term.
func (g *Sharing) leader(p int32) leading { return g.w.c.leads[g.groups[p]] }

func (g *Sharing) record(p int32, offset int64) *sharedRecord {
	r := g.records[p][offset]
	if r == nil {
		r = &sharedRecord{}
		g.records[p][offset] = r
	}
	return r
}

// delivered checks and records a delivery.
func (g *Sharing) delivered(p int32, d *delivery) {
	g.Delivered++
	c, r := g.w.c, g.record(p, d.offset)
	what := fmt.Sprintf("offset %d of partition %d was delivered to %s by node %d (delivery %d)", d.offset, p, d.by.id, d.session.node, d.count)
	if limit := int16(c.Knobs.Deliveries); d.count < 1 || d.count > limit {
		c.Fail("share group: %s, and %d are the most", what, limit)
	}
	// A former leader that does not know it yet may deliver records, but cannot store their
	// acknowledgements.
	if d.sure && r.told < d.sent {
		switch {
		case r.over != "":
			c.Fail("share group: %s, and it was %s at %v", what, r.over, r.told)
		case d.count < r.least:
			c.Fail("share group: %s, and what was released at %v has to count %d", what, r.told, r.least)
		case d.heard < r.due:
			c.Fail("share group: %s, and what was released at %v has to wait until %v", what, r.told, r.due)
		}
	}
	if o := r.last; o != nil && d.sure && o.sure && d.under == o.under {
		switch lock := c.Knobs.ShareLock; {
		case o.open && c.Now < min(o.sent, d.sent)+lock && o.session.lives():
			c.Fail("share group: %s, and %s holds it since %v (delivery %d)", what, o.by.id, o.sent, o.count)
		case o.heard <= d.sent && d.count <= o.count:
			c.Fail("share group: %s, and before that to %s (delivery %d)", what, o.by.id, o.count)
		}
	}
	// mayBe is not cleared: a write whose response was lost may be stored after a later delivery.
	r.last = d
	if d.count >= r.most {
		r.most, r.lost = d.count, g.lost[p]
	}
}

// answered handles the response to the acknowledgement of a record.
func (g *Sharing) answered(p int32, d *delivery, how int8, code kerror.Code) {
	r := g.record(p, d.offset)
	switch {
	case code == kerror.None && (how != releases || d.count >= int16(g.w.c.Knobs.Deliveries)):
		if how == accepts {
			g.Accepted++
		}
		r.over, r.told = [...]string{accepts: "accepted", releases: "released for the last time", rejects: "rejected"}[how], g.w.c.Now
	case code == kerror.None:
		r.least, r.told = d.count+1, g.w.c.Now
		r.due = d.acked + g.w.c.Knobs.Backoff.After(d.count)
	case refusesAck(code):
		under := g.leader(p)
		if code == kerror.InvalidRecordState && d.sure && under == d.under && g.w.c.Now < d.sent+g.w.c.Knobs.ShareLock && d.session.lives() {
			g.w.c.Fail("share group: %s has offset %d of partition %d since %v, and may not say what becomes of it", d.by.id, d.offset, p, d.sent)
		}
	default:
		r.mayBe = true
	}
}

// refusesAck reports whether a code means that an acknowledgement certainly had no effect.
func refusesAck(code kerror.Code) bool {
	return code == kerror.InvalidRecordState || code == kerror.InvalidRequest || code == kerror.ShareSessionNotFound || code == kerror.InvalidShareSessionEpoch
}

// settled reports whether nothing more can be expected of a record: it was completed, or may have reached
// the maximum number of deliveries, counting those whose responses were lost. With a dead-letter topic, a
// record that nobody has accepted must be there.
func (g *Sharing) settled(p int32, offset int64) bool {
	r := g.records[p][offset]
	if g.letters != nil && (r == nil || !r.accepted) {
		return g.letters.seen[letterKey{p, offset}] != nil
	}
	if r == nil {
		return g.lost[p] >= g.w.c.Knobs.Deliveries
	}
	return r.over != "" || r.mayBe || int(r.most)+g.lost[p]-r.lost >= g.w.c.Knobs.Deliveries
}

// progress returns how many records at the beginning of the partitions were seen to be completed.
func (g *Sharing) progress() (n int64) {
	if g != nil {
		for _, dealt := range g.dealt {
			n += dealt
		}
	}
	return n
}

// stuck returns a record that is not completed, or "" if there is none.
func (g *Sharing) stuck() string {
	if len(g.members) == 0 {
		return "the share group has not begun"
	}
	for _, m := range g.members {
		if len(m.hand) > 0 {
			return fmt.Sprintf("%s has %d records in its hand", m.id, len(m.hand))
		}
	}
	for p := range g.dealt {
		for g.dealt[p] < g.w.consumers[p].offset && g.settled(int32(p), g.dealt[p]) {
			g.dealt[p]++
		}
		if o := g.dealt[p]; o < g.w.consumers[p].offset {
			var last delivery
			if r := g.records[p][o]; r != nil {
				last = *r.last
			}
			return fmt.Sprintf("share group: offset %d of partition %d (of %d) is not dealt with; last delivery %d at %v, %d fetches were lost",
				o, p, g.w.consumers[p].offset, last.count, last.heard, g.lost[p])
		}
	}
	return ""
}
