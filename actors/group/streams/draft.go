package streams

import (
	"fmt"
	"strconv"
	"time"

	"chronik/actors/group/consumer"
)

// Topics gives access to the cluster's topics as of one version of the metadata.
type Topics = consumer.Topics

// Client identifies the sender of a request.
type Client = consumer.Client

// Limits are the settings that apply to a group.
type Limits struct {
	MaxSize            int           // group.streams.max.size
	AssignmentInterval time.Duration // streams.assignment.interval.ms: minimum time between two targets
	InitialDelay       time.Duration // streams.initial.rebalance.delay.ms: for a group that was empty
	Heartbeat          time.Duration // streams.heartbeat.interval.ms
	Session            time.Duration // streams.session.timeout.ms
	Standbys           int           // streams.num.standby.replicas
	RackTags           []string      // streams.rack.aware.assignment.tags
	Descriptions       bool          // members are asked to describe the topology
	TaskOffsets        bool          // members are asked for the offsets of their tasks
}

// Memory is what a coordinator remembers of a group between decisions without storing it.
type Memory struct {
	// DelayedUntil is when the first target of a group that was empty is made; zero: there is no delay.
	DelayedUntil time.Time

	version    int64 // of the metadata with which topology was compared
	topology   *Topology
	configured *Configured
	endpoints  int32  // rises when a member with an endpoint gets other tasks
	shutdown   string // member that asked to shut down the whole application
}

// Draft is one decision about a group. It shows the group as it will be once the facts are stored.
type Draft struct {
	Facts []*Fact
	// Why says in a few words why the group's epoch was raised; "" if it was not.
	Why string

	g        *Group
	own      bool // g is a copy that may be changed
	topics   Topics
	limits   Limits
	now      time.Time
	memory   *Memory
	next     Memory
	statuses []Status
	fresh    bool // the group did not exist
}

// NewDraft begins a decision.
func NewDraft(g *Group, m *Memory, topics Topics, limits Limits, now time.Time) *Draft {
	return &Draft{g: g, topics: topics, limits: limits, now: now, memory: m, next: *m, fresh: !g.Exists}
}

// Stored ends a decision once its facts are stored, or if it has none.
func (d *Draft) Stored() {
	if len(d.g.Members) == 0 {
		d.next.shutdown, d.next.DelayedUntil = "", time.Time{}
	}
	*d.memory = d.next
}

// Group returns the group as it will be once the facts are stored.
func (d *Draft) Group() *Group { return d.g }

// put adds a fact, and applies it to the draft's own copy of the group.
func (d *Draft) put(f *Fact) {
	if !d.own {
		d.g, d.own = d.g.clone(), true
	}
	d.g.Apply(f)
	d.Facts = append(d.Facts, f)
}

func (d *Draft) because(format string, args ...any) {
	if d.Why == "" {
		d.Why = fmt.Sprintf(format, args...)
	}
}

// configs returns the settings with which a target is made, as Kafka stores them.
func (d *Draft) configs() []Pair {
	return []Pair{{"num.standby.replicas", strconv.Itoa(d.limits.Standbys)}}
}

// configure compares the topology with the cluster's topics. If neither has changed, it returns the last
// result.
func (d *Draft) configure() (*Configured, error) {
	version := d.topics.Version()
	if d.next.configured == nil || d.next.topology != d.g.Topology || d.next.version != version {
		c, err := configure(d.g.Topology, d.topics)
		if err != nil {
			return nil, err
		}
		d.next.configured, d.next.topology, d.next.version = c, d.g.Topology, version
	}
	return d.next.configured, nil
}

// look raises the group's epoch if its members, topology, topics or configs have changed.
func (d *Draft) look(changed bool, c *Configured) {
	hash, validated := consumer.HashOf(d.g.Topology.required(), d.topics), int32(-1)
	if c.Ready() {
		validated = d.g.Topology.Epoch
	}
	configs := d.configs()
	if hash != d.g.Hash {
		changed = true
		d.because("the topology's topics changed")
	}
	if validated != d.g.Validated {
		changed = true
		d.because("the topology's readiness changed")
	}
	if len(d.g.Configs) > 0 && (len(d.g.Configs) != len(configs) || d.g.Configs[0] != configs[0]) {
		changed = true
		d.because("the group's configs changed")
	}
	if changed {
		d.put(&Fact{Kind: KindGroup, Epoch: d.g.Epoch + 1, Hash: hash, Validated: validated, Configs: configs})
	}
}

// retarget makes a new target if the group's epoch is above that of the last one, and consumer.MayRetarget
// allows it. delayed reports that there is no target yet, because the group waits for more members.
func (d *Draft) retarget(c *Configured) (delayed bool) {
	if d.now.Before(d.next.DelayedUntil) {
		d.statuses = append(d.statuses, Status{AssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay."})
		return true
	}
	d.next.DelayedUntil = time.Time{}
	if d.g.Epoch <= d.g.TargetEpoch {
		return false
	}
	if !consumer.MayRetarget(d.g.TargetAt, d.now, d.limits.AssignmentInterval) {
		d.statuses = append(d.statuses, Status{AssignmentDelayed, "Assignment delayed due to the configured assignment interval."})
		return false
	}
	next := d.g.assign(c, d.limits.Standbys)
	for _, id := range d.g.IDs() {
		if old, ok := d.g.Target[id]; !ok || !old.equal(next[id]) {
			d.put(&Fact{Kind: KindTargetMember, Key: id, Target: next[id]})
		}
	}
	d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch, At: d.now.UnixMilli()})
	return false
}

// Begin makes the first target of a group that has waited long enough for members.
func (d *Draft) Begin() {
	if len(d.g.Members) == 0 || d.g.Topology == nil || d.now.Before(d.next.DelayedUntil) {
		return
	}
	if c, err := d.configure(); err == nil {
		d.retarget(c)
	}
}

// Expel removes members that have left or missed a deadline.
func (d *Draft) Expel(why string, ids ...string) {
	for _, id := range ids {
		d.remove(id)
	}
	d.because("%s", why)
	d.put(&Fact{Kind: KindGroup, Epoch: d.g.Epoch + 1, Hash: d.g.Hash, Validated: d.g.Validated, Configs: d.g.Configs})
	if len(d.g.Members) == 0 { // the next member need not wait for the assignment interval
		d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch})
	}
}

func (d *Draft) remove(id string) {
	d.put(&Fact{Kind: KindCurrent, Key: id, Gone: true})
	d.put(&Fact{Kind: KindTargetMember, Key: id, Gone: true})
	d.put(&Fact{Kind: KindMember, Key: id, Gone: true})
}
