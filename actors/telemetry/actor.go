package telemetry

import (
	"container/list"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	maxInstances = 16 << 10 // as in Apache Kafka
	minSilence   = time.Minute
	sweepEvery   = 5 * time.Second
)

// never is earlier than any monotonic time.
const never = time.Duration(-1 << 62)

// instance is one running client.
type instance struct {
	id           message.ClientInstance
	client       message.TelemetryClient
	version      int // of the subscriptions from which the next three fields follow
	subscription int32
	metrics      []string
	interval     time.Duration
	asked        time.Duration // when it last got its subscriptions; monotonic, like the next two
	pushed       time.Duration
	heard        time.Duration
	last         kerror.Code // result of the last request
	terminating  bool
	place        *list.Element
	shown        *shown // what /metrics shows of the client, nil if nothing yet
}

// receiver is the telemetry actor.
type receiver struct {
	node      *actors.Node
	box       *ask.Box
	rand      *rand.Rand
	image     *cluster.Image // the one that subs were read from
	configs   map[string]map[string]string
	subs      []*config.ClientMetrics
	version   int // raised whenever subs change
	instances map[message.ClientInstance]*instance
	perUser   map[string]int // the number of instances
	order     *list.List     // instances, the one heard of most recently first
	sweeping  ask.Handle     // only while there are instances
	board     board

	known            *metrics.Gauge
	pushes, refusals *metrics.Counter
	dropped          *metrics.Counter // series beyond the limits
}

// New returns the function that creates the node's telemetry actor.
func New(node *actors.Node) func() actor.Actor {
	return func() actor.Actor { return newReceiver(node) }
}

func newReceiver(node *actors.Node) *receiver {
	set := node.Metrics
	if set == nil {
		set = metrics.NewSet()
	}
	t := &receiver{node: node, box: node.NewBox(), rand: node.Env.NewRand(),
		instances: map[message.ClientInstance]*instance{}, order: list.New()}
	t.perUser = map[string]int{}
	t.known = set.GetOrCreateGauge("chronik_telemetry_clients", nil)
	t.pushes = set.GetOrCreateCounter("chronik_telemetry_pushes_total")
	t.refusals = set.GetOrCreateCounter("chronik_telemetry_refused_total")
	t.dropped = set.GetOrCreateCounter("chronik_telemetry_series_dropped_total")
	set.GetOrCreateGauge("chronik_telemetry_series", func() float64 { return float64(t.board.series.Load()) })
	set.RegisterMetricsWriter(t.board.write)
	return t
}

// Receive implements actor.Actor.
func (t *receiver) Receive(ctx actor.Context) {
	t.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *message.GetTelemetrySubscriptions:
		m.Send(ctx, t.get(m))
	case *message.PushTelemetry:
		code := t.push(m)
		m.Free()
		if code != kerror.None {
			t.refusals.Inc()
		}
		m.Send(ctx, &message.PushTelemetryReply{Answered: message.Answered{Token: m.Token}, Reason: code})
	}
	if !t.sweeping.Pending() && t.order.Len() > 0 {
		t.sweeping = t.box.After(sweepEvery, t.sweep)
	}
}

// get tells a client which metrics to push, and how often.
func (t *receiver) get(m *message.GetTelemetrySubscriptions) *message.GetTelemetrySubscriptionsReply {
	out := &message.GetTelemetrySubscriptionsReply{Answered: message.Answered{Token: m.Token}}
	id := m.Instance
	if id == (message.ClientInstance{}) {
		binary.BigEndian.PutUint64(id[:], t.rand.Uint64())
		binary.BigEndian.PutUint64(id[8:], t.rand.Uint64())
		id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // a random (version 4) UUID, which is never a reserved one
	}
	in := t.find(id, &m.Client)
	now := t.now()
	if now-max(in.asked, in.pushed) >= in.interval {
		in.asked = now
	} else if in.last != kerror.UnknownSubscriptionID && in.last != kerror.UnsupportedCompressionType {
		out.Reason = kerror.ThrottlingQuotaExceeded
		return out
	}
	in.last = kerror.None
	out.Instance, out.Subscription, out.Metrics, out.Interval = id, in.subscription, in.metrics, in.interval
	return out
}

// push handles the metrics that a client pushes.
func (t *receiver) push(m *message.PushTelemetry) kerror.Code {
	if reserved(m.Instance) {
		return kerror.InvalidRequest
	}
	in := t.find(m.Instance, &m.Client)
	in.last = t.refuse(in, m)
	if in.last == kerror.None && len(m.Metrics) > 0 {
		in.last = t.show(in, m)
	}
	if in.last == kerror.None {
		t.pushes.Inc()
	}
	return in.last
}

// refuse returns the reason to refuse a push, or None.
func (t *receiver) refuse(in *instance, m *message.PushTelemetry) kerror.Code {
	// As in Apache Kafka, a push may end the client's session even if it is refused.
	ended := in.terminating
	if in.terminating = m.Terminating; ended {
		return kerror.InvalidRequest
	}
	now := t.now()
	if in.asked > in.pushed || now-in.pushed >= in.interval {
		in.pushed = now
	} else if !m.Terminating {
		return kerror.ThrottlingQuotaExceeded
	}
	switch {
	case m.Subscription != in.subscription:
		return kerror.UnknownSubscriptionID
	case !batch.Codec(m.Codec).Valid():
		return kerror.UnsupportedCompressionType
	case len(m.Metrics) > t.node.Config().TelemetryMaxBytes:
		return kerror.TelemetryTooLarge
	}
	return kerror.None
}

func (t *receiver) now() time.Duration { return t.node.Env.Clock.Monotonic() }

// reserved reports whether a UUID has a special meaning in Kafka.
func reserved(id message.ClientInstance) bool {
	return id == message.ClientInstance{} || id == message.ClientInstance{15: 1}
}

// find returns the client instance with an id. It creates the instance if necessary, and matches it again
// if the subscriptions have changed.
func (t *receiver) find(id message.ClientInstance, client *message.TelemetryClient) *instance {
	t.refresh()
	in := t.instances[id]
	switch {
	case in == nil:
		in = &instance{id: id, client: *client, asked: never, pushed: never}
		in.place = t.order.PushFront(in)
		t.instances[id] = in
		t.perUser[client.User]++
		t.match(in)
		if len(t.instances) > maxInstances {
			t.forget(t.evictable(client.User))
		}
		t.known.Set(float64(len(t.instances)))
	case in.version != t.version:
		in.asked, in.pushed, in.last, in.terminating = never, never, kerror.None, false
		t.match(in)
	}
	in.heard = t.now()
	t.order.MoveToFront(in.place)
	return in
}

// refresh reads the subscriptions again if the newest image has other ones.
func (t *receiver) refresh() {
	im := t.node.View.Image()
	if im == t.image {
		return
	}
	t.image = im
	if maps.EqualFunc(im.ClientMetrics, t.configs, func(a, b map[string]string) bool { return maps.Equal(a, b) }) {
		return
	}
	t.configs, t.subs = im.ClientMetrics, nil
	t.version++
	for _, name := range slices.Sorted(maps.Keys(im.ClientMetrics)) {
		s, err := config.ParseClientMetrics(im.ClientMetrics[name])
		if err != nil { // written by another version of this program
			t.node.Env.Log.Warn("ignoring invalid client metrics subscription", "subscription", name, "error", err)
			continue
		}
		t.subs = append(t.subs, s)
	}
}

// match determines what a client should push: the metrics of all subscriptions that match it, at the
// shortest of their intervals and the default interval.
func (t *receiver) match(in *instance) {
	in.version, in.metrics, in.interval = t.version, []string{}, config.DefaultPushInterval
	for _, s := range t.subs {
		if s.Matches(in.text) {
			in.metrics = append(in.metrics, s.Metrics...)
			in.interval = min(in.interval, s.Interval)
		}
	}
	slices.Sort(in.metrics)
	in.metrics = slices.Compact(in.metrics)
	if slices.Contains(in.metrics, config.EveryMetric) {
		in.metrics = []string{config.EveryMetric}
	}
	sum := crc32.Checksum(fmt.Appendf(nil, "%s %d %x", strings.Join(in.metrics, ","), in.interval, in.id), crc32.MakeTable(crc32.Castagnoli))
	in.subscription = int32(sum)
}

// text returns the client's attribute that a subscription's pattern is matched against.
func (in *instance) text(name string) string {
	switch name {
	case config.ClientInstanceID:
		return kafka.TopicID(in.id).String()
	case config.ClientID:
		return in.client.ID
	case config.ClientSoftwareName:
		return in.client.SoftwareName
	case config.ClientSoftwareVersion:
		return in.client.SoftwareVersion
	case config.ClientSourceAddress:
		return in.client.Address
	case config.ClientSourcePort:
		return fmt.Sprint(in.client.Port)
	}
	return ""
}

// evictable returns the instance that was silent longest, sparing the users that have fewer than this one.
func (t *receiver) evictable(user string) *instance {
	own := t.perUser[user]
	for e := t.order.Back(); ; e = e.Prev() {
		if in := e.Value.(*instance); t.perUser[in.client.User] >= own {
			return in
		}
	}
}

func (t *receiver) forget(in *instance) {
	t.perUser[in.client.User]--
	if t.perUser[in.client.User] == 0 {
		delete(t.perUser, in.client.User)
	}
	t.order.Remove(in.place)
	delete(t.instances, in.id)
	if in.shown != nil {
		t.board.remove(in.shown)
	}
	t.known.Set(float64(len(t.instances)))
}

// sweep forgets clients that have been silent for too long.
func (t *receiver) sweep() {
	now := t.now()
	for e := t.order.Back(); e != nil; {
		in := e.Value.(*instance)
		e = e.Prev()
		if now-in.heard < minSilence {
			break // all others were heard of later
		}
		if now-in.heard >= max(minSilence, 3*in.interval) {
			t.forget(in)
		}
	}
}
