package telemetry

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/klauspost/compress/zstd"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/proto"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

type clock struct{ now time.Duration }

func (c *clock) Now() time.Time                              { return time.Unix(0, 0).Add(c.now) }
func (c *clock) Monotonic() time.Duration                    { return c.now }
func (c *clock) After(time.Duration, func()) (cancel func()) { return func() {} }
func (c *clock) pass(d time.Duration)                        { c.now += d }

type rig struct {
	*receiver
	t     *testing.T
	clock *clock
}

func newRig(t *testing.T) *rig {
	c := &clock{now: time.Hour}
	b := config.Default()
	node := &actors.Node{View: cluster.NewView(1, nil), Metrics: metrics.NewSet(), Config: func() *config.Broker { return b },
		Env: &env.Env{Clock: c, NewRand: func() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }, Log: slog.New(slog.DiscardHandler)}}
	return &rig{newReceiver(node), t, c}
}

// subscribe replaces the subscriptions.
func (r *rig) subscribe(subs map[string]map[string]string) {
	im := *r.node.View.Image()
	im.ClientMetrics = subs
	r.node.View.Publish(&im)
}

var everything = map[string]map[string]string{"all": {"metrics": "*", "interval.ms": "1000"}}

func (r *rig) asks(id message.ClientInstance, client string) *message.GetTelemetrySubscriptionsReply {
	return r.get(&message.GetTelemetrySubscriptions{Instance: id, Client: message.TelemetryClient{ID: client, SoftwareName: "soft", SoftwareVersion: "1"}})
}

func (r *rig) pushes(s *message.GetTelemetrySubscriptionsReply, client string, codec int8, raw []byte) kerror.Code {
	return r.push(&message.PushTelemetry{Instance: s.Instance, Subscription: s.Subscription, Codec: codec, Metrics: raw,
		Client: message.TelemetryClient{ID: client, SoftwareName: "soft", SoftwareVersion: "1"}})
}

func (r *rig) expect(what string, got, want kerror.Code) {
	r.t.Helper()
	if got != want {
		r.t.Errorf("%s: %v, not %v", what, got, want)
	}
}

// shows expects exactly these series of clients at /metrics.
func (r *rig) shows(want ...string) {
	r.t.Helper()
	var b bytes.Buffer
	r.board.write(&b)
	if got := b.String(); got != strings.Join(want, "") {
		r.t.Errorf("shown is\n%swanted\n%s", got, strings.Join(want, ""))
	}
}

func text(key, value string) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: value}}}
}

func encode(t *testing.T, ms ...*otlp.Metric) []byte {
	t.Helper()
	b, err := proto.Marshal(&otlp.MetricsData{ResourceMetrics: []*otlp.ResourceMetrics{{
		Resource:     &resource.Resource{Attributes: []*common.KeyValue{text("group.id", `a "group"`), text("client_id", "somebody else")}},
		ScopeMetrics: []*otlp.ScopeMetrics{{Metrics: ms}}}}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func gauge(name string, v float64, attributes ...*common.KeyValue) *otlp.Metric {
	return &otlp.Metric{Name: name, Data: &otlp.Metric_Gauge{Gauge: &otlp.Gauge{DataPoints: []*otlp.NumberDataPoint{{Attributes: attributes, Value: &otlp.NumberDataPoint_AsDouble{AsDouble: v}}}}}}
}

func sum(name string, v int64) *otlp.Metric {
	return &otlp.Metric{Name: name, Data: &otlp.Metric_Sum{Sum: &otlp.Sum{AggregationTemporality: otlp.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA,
		DataPoints: []*otlp.NumberDataPoint{{Value: &otlp.NumberDataPoint_AsInt{AsInt: v}}}}}}
}

// TestPushedIsShown: /metrics shows what clients push. Deltas are added up and gauges replaced. Clients
// can neither pass for others nor break out of a label, and are forgotten when they are silent.
func TestPushedIsShown(t *testing.T) {
	r := newRig(t)
	r.subscribe(everything)
	s := r.asks(message.ClientInstance{}, "c")
	if s.Reason != kerror.None || s.Interval != time.Second || len(s.Metrics) != 1 || s.Metrics[0] != "*" || s.Instance == (message.ClientInstance{}) {
		t.Fatalf("%+v", s)
	}
	id := r.instances[s.Instance].text(config.ClientInstanceID)
	own := fmt.Sprintf(`{client_id="c",client_instance_id=%q,client_software_name="soft",client_software_version="1",group_id="a \"group\""`, id)
	r.expect("the first push", r.pushes(s, "c", 0, encode(t, sum("org.apache.kafka.producer.sent", 3), gauge("own.app-depth", 1.5, text("9topic", "x\ny"), text("__name__", "up")))), kerror.None)
	r.shows("kafka_client_own_app_depth"+own+",_topic=\"x\\ny\"} 1.5\n", "kafka_client_producer_sent"+own+"} 3\n")
	r.clock.pass(time.Second)
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	r.expect("a compressed one", r.pushes(s, "c", 4, z.EncodeAll(encode(t, sum("org.apache.kafka.producer.sent", 4)), nil)), kerror.None)
	r.shows("kafka_client_producer_sent" + own + "} 7\n")
	r.clock.pass(time.Second)
	r.expect("no metrics at all", r.pushes(s, "c", 0, []byte{0xff}), kerror.InvalidRecord)
	r.clock.pass(time.Second)
	r.expect("not compressed as it says", r.pushes(s, "c", 1, encode(t, sum("a", 1))), kerror.InvalidRecord)
	r.clock.pass(time.Second)
	r.expect("a bomb", r.pushes(s, "c", 4, z.EncodeAll(make([]byte, maxUnpacked+1), nil)), kerror.InvalidRecord)
	r.shows("kafka_client_producer_sent" + own + "} 7\n")
	r.clock.pass(minSilence - 1)
	r.sweep()
	if len(r.instances) != 1 {
		t.Error("it was forgotten too early")
	}
	r.clock.pass(1)
	r.sweep()
	r.shows()
	if len(r.instances) != 0 || r.order.Len() != 0 || r.board.series.Load() != 0 {
		t.Errorf("%d instances, %d series", len(r.instances), r.board.series.Load())
	}
}

// TestBounds: whatever clients push, the number of series and clients is limited.
func TestBounds(t *testing.T) {
	r := newRig(t)
	r.subscribe(everything)
	var many []*otlp.Metric
	for i := range maxOwn + 5 {
		many = append(many, gauge(fmt.Sprint("m", i), 1))
	}
	raw := encode(t, many...)
	for i := range maxSeries/maxOwn + 1 {
		s := r.asks(message.ClientInstance{}, fmt.Sprint(i))
		r.expect("a push", r.pushes(s, fmt.Sprint(i), 0, raw), kerror.None)
	}
	if n := r.board.series.Load(); n != maxSeries {
		t.Errorf("%d series", n)
	}
	if n := r.dropped.Get(); n != uint64(5*(maxSeries/maxOwn)+maxOwn+5) {
		t.Errorf("%d series were dropped", n)
	}
	first := r.order.Back().Value.(*instance).id
	for range maxInstances {
		r.asks(message.ClientInstance{}, "x")
	}
	if len(r.instances) != maxInstances || r.order.Len() != maxInstances || r.instances[first] != nil || r.board.series.Load() != 0 || len(r.board.list()) != 0 {
		t.Errorf("%d clients, %d series", len(r.instances), r.board.series.Load())
	}
	long := labels{}
	for i := range maxLabels + 1 {
		long.add(fmt.Sprint("l", i), strings.Repeat("é", maxLabel))
	}
	if len(long.names) != maxLabels || len(long.values[0]) != maxLabel {
		t.Errorf("%d labels, one of %d bytes", len(long.names), len(long.values[0]))
	}
}

// TestSubscriptions: clients get the metrics and intervals of their subscriptions, are told of changes at
// once, and are refused if they push too often.
func TestSubscriptions(t *testing.T) {
	r := newRig(t)
	s := r.asks(message.ClientInstance{}, "c")
	if len(s.Metrics) != 0 || s.Interval != config.DefaultPushInterval {
		t.Fatalf("%+v", s)
	}
	r.expect("too early", r.asks(s.Instance, "c").Reason, kerror.ThrottlingQuotaExceeded)
	r.subscribe(map[string]map[string]string{
		"a": {"metrics": "x.,y.", "match": "client_id=c.?,client_software_name=soft"}, "b": {"metrics": "y.,z.", "interval.ms": "500"}, "c": {"metrics": "*", "match": "client_id=d"}})
	r.expect("as of an old subscription", r.pushes(s, "c", 0, nil), kerror.UnknownSubscriptionID)
	n := r.asks(s.Instance, "c")
	if n.Reason != kerror.None || strings.Join(n.Metrics, " ") != "x. y. z." || n.Interval != 500*time.Millisecond || n.Subscription == s.Subscription || n.Instance != s.Instance {
		t.Fatalf("%+v", n)
	}
	if d := r.asks(message.ClientInstance{}, "d"); strings.Join(d.Metrics, " ") != "*" {
		t.Errorf("%+v", d)
	}
	r.clock.pass(500 * time.Millisecond) // what was refused counted as a push
	r.expect("as of the new one", r.pushes(n, "c", 0, nil), kerror.None)
	r.expect("too early", r.pushes(n, "c", 0, nil), kerror.ThrottlingQuotaExceeded)
	r.clock.pass(500 * time.Millisecond)
	r.expect("in time", r.pushes(n, "c", 0, nil), kerror.None)
	r.expect("the last one", r.push(&message.PushTelemetry{Instance: n.Instance, Subscription: n.Subscription, Terminating: true}), kerror.None)
	r.clock.pass(time.Second)
	r.expect("after the last one", r.pushes(n, "c", 0, nil), kerror.InvalidRequest)
}

func TestOneUserLeavesRoom(t *testing.T) {
	r := newRig(t)
	r.subscribe(everything)
	join := func(user string) *message.GetTelemetrySubscriptionsReply {
		return r.get(&message.GetTelemetrySubscriptions{Client: message.TelemetryClient{User: user}})
	}
	var many []*otlp.Metric
	for i := range maxOwn {
		many = append(many, gauge(fmt.Sprint("m", i), 1))
	}
	modest, raw := join("modest"), encode(t, many...)
	for range maxSeries / maxOwn {
		r.expect("greedy", r.pushes(join("greedy"), "", 0, raw), kerror.None)
	}
	r.expect("modest", r.pushes(modest, "", 0, raw), kerror.None)
	for range maxInstances {
		join("greedy")
	}
	if in := r.instances[modest.Instance]; in == nil || len(in.shown.values) != maxOwn {
		t.Error("the other user lost its client or series")
	}
}
