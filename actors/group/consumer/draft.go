package consumer

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// Refusal is the error with which a request is refused.
type Refusal struct {
	Code kerror.Code
	Text string
}

func (r *Refusal) Error() string { return r.Text }

// Refuse returns a Refusal.
func Refuse(code kerror.Code, format string, args ...any) error {
	return &Refusal{Code: code, Text: fmt.Sprintf(format, args...)}
}

// Limits are the settings that apply to a group.
type Limits struct {
	MaxSize            int           // group.consumer.max.size
	ClassicMaxSize     int           // group.max.size
	AssignmentInterval time.Duration // group.consumer.assignment.interval.ms: minimum time between two targets
	Heartbeat          time.Duration // group.consumer.heartbeat.interval.ms
	Session            time.Duration // group.consumer.session.timeout.ms
	Assignor           string        // the first of group.consumer.assignors
	Upgrade, Downgrade bool          // group.consumer.migration.policy
}

// Client identifies the sender of a request.
type Client struct{ ID, Host string }

// Draft is one decision about a group. It shows the group as it will be once the facts are stored.
type Draft struct {
	Facts []*Fact
	// Why says in a few words why the group's epoch was raised; "" if it was not.
	Why string
	// Classic is the classic group that replaces this one, because only members of the classic protocol are
	// left; nil: none.
	Classic *kmsg.GroupMetadataValue

	g        *Group
	own      bool // g is a copy that may be changed
	topics   Topics
	limits   Limits
	now      time.Time
	memory   *Memory
	seen     Memory // the metadata that was compared
	resolved string // a new regular expression, which has been matched against all topics
	newID    func() string
}

// Memory is what a coordinator remembers of a group between decisions without storing it: the version of
// the metadata with which the group's topics were last compared, and its mark.
type Memory struct{ version, mark int64 }

// NewDraft begins a decision.
func NewDraft(g *Group, m *Memory, topics Topics, limits Limits, now time.Time, newID func() string) *Draft {
	return &Draft{g: g, topics: topics, limits: limits, now: now, memory: m, seen: *m, newID: newID}
}

// Stored ends a decision once its facts are stored, or if it has none.
func (d *Draft) Stored() { *d.memory = d.seen }

// UseTopics replaces the topics that the decision sees.
func (d *Draft) UseTopics(topics Topics) { d.topics = topics }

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

// firstEpoch is the epoch of a new group until a member changes its subscriptions.
const firstEpoch = 1

// bump raises the group's epoch, so that a new target is made.
func (d *Draft) bump(why string, args ...any) {
	if d.Why == "" {
		d.Why = fmt.Sprintf(why, args...)
	}
	d.put(&Fact{Kind: KindGroup, Epoch: max(d.g.Epoch, firstEpoch) + 1, Hash: HashOf(d.g.Subscribed(), d.topics)})
	if d.g.OldTopics {
		d.put(&Fact{Kind: KindOldTopics, Gone: true})
	}
}

// MayRetarget reports whether a target that was made at a time, in Unix milliseconds, is at least interval
// old, so that the next one may be made. A time of 0 means that there is none. All kinds of groups use it.
func MayRetarget(at int64, now time.Time, interval time.Duration) bool {
	age := now.Sub(time.UnixMilli(at))
	return at == 0 || age < 0 || age >= interval
}

// retarget makes a new target if the group's epoch is above that of the last one, and MayRetarget allows
// it.
func (d *Draft) retarget() {
	if d.g.Epoch <= d.g.TargetEpoch || !MayRetarget(d.g.TargetAt, d.now, d.limits.AssignmentInterval) {
		return
	}
	next := d.g.target(d.assignor(), d.topics)
	for _, id := range d.g.IDs() {
		if old, ok := d.g.Target[id]; !ok || !old.equal(next[id]) {
			d.put(&Fact{Kind: KindTargetMember, Key: id, Target: next[id]})
		}
	}
	d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch, At: d.now.UnixMilli()})
}

func (d *Draft) assignor() string { return cmp.Or(d.g.Assignor(), d.limits.Assignor) }

// remove removes a member. The caller must raise the epoch.
func (d *Draft) remove(id string) {
	m := d.g.Members[id]
	d.put(&Fact{Kind: KindCurrent, Key: id, Gone: true})
	d.put(&Fact{Kind: KindTargetMember, Key: id, Gone: true})
	d.put(&Fact{Kind: KindMember, Key: id, Gone: true})
	d.dropPattern(m.Pattern)
}

// dropPattern deletes a regular expression that no member uses any more.
func (d *Draft) dropPattern(pattern string) {
	if pattern != "" && d.g.Patterns[pattern] != nil && d.g.patternUsers(pattern) == 0 {
		d.put(&Fact{Kind: KindRegex, Key: pattern, Gone: true})
	}
}

// Expel removes members that have left or missed a deadline. If only members of the classic protocol are
// left, the group becomes a classic one, provided that this is allowed.
func (d *Draft) Expel(why string, ids ...string) {
	for _, id := range ids {
		d.remove(id)
	}
	if d.mayDowngrade() {
		d.Classic, d.Why = d.downgrade(), why
		return
	}
	d.bump("%s", why)
	if len(d.g.Members) == 0 { // the next member need not wait for the assignment interval
		d.put(&Fact{Kind: KindTarget, Epoch: d.g.Epoch})
	}
}

// Tombstones deletes everything that is stored of the group.
func (d *Draft) Tombstones() {
	for _, id := range d.g.IDs() {
		d.put(&Fact{Kind: KindCurrent, Key: id, Gone: true})
	}
	for _, id := range sortedKeys(d.g.Target) {
		d.put(&Fact{Kind: KindTargetMember, Key: id, Gone: true})
	}
	d.put(&Fact{Kind: KindTarget, Gone: true})
	for _, id := range d.g.IDs() {
		d.put(&Fact{Kind: KindMember, Key: id, Gone: true})
	}
	for _, p := range sortedKeys(d.g.Patterns) {
		d.put(&Fact{Kind: KindRegex, Key: p, Gone: true})
	}
	if d.g.OldTopics {
		d.put(&Fact{Kind: KindOldTopics, Gone: true})
	}
	d.put(&Fact{Kind: KindGroup, Gone: true})
}

// All returns facts that describe the whole group.
func (g *Group) All() (facts []*Fact) {
	if g.Exists {
		facts = append(facts, &Fact{Kind: KindGroup, Epoch: g.Epoch, Hash: g.Hash})
	}
	for _, id := range g.IDs() {
		m := g.Members[id]
		profile, current := m.Profile, m.Current
		facts = append(facts, &Fact{Kind: KindMember, Key: id, Profile: &profile}, &Fact{Kind: KindCurrent, Key: id, Current: &current})
	}
	for _, p := range sortedKeys(g.Patterns) {
		facts = append(facts, &Fact{Kind: KindRegex, Key: p, Pattern: g.Patterns[p]})
	}
	for _, id := range sortedKeys(g.Target) {
		facts = append(facts, &Fact{Kind: KindTargetMember, Key: id, Target: g.Target[id]})
	}
	if g.TargetEpoch != 0 {
		facts = append(facts, &Fact{Kind: KindTarget, Epoch: g.TargetEpoch, At: g.TargetAt})
	}
	return facts
}

func answerOf(req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	r := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	r.Version = req.Version
	return r
}
