package telemetry

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/node/metric"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	maxSeries   = 20_000
	maxOwn      = 2_000
	maxUnpacked = 2 << 20 // bytes; decoding takes many times as much memory for a moment
	maxName     = 160
	maxLabels   = 16
	maxLabel    = 128
)

// prefix begins the name of each client metric. It replaces the org.apache.kafka. of Apache Kafka's own
// names.
const prefix = "kafka_client_"

// shown is what /metrics shows of one client.
type shown struct {
	user   string
	lines  atomic.Pointer[[]string]
	values map[string]float64 // by series; only the actor uses them
}

// board is everything that /metrics shows. The actor writes it, while others may read it.
type board struct {
	all    atomic.Pointer[[]*shown]
	series budget.Pool
}

func (b *board) list() []*shown {
	if p := b.all.Load(); p != nil {
		return *p
	}
	return nil
}

// room returns how many series a user may add.
func (b *board) room(user string) int { return int(max(0, b.series.Room(user, maxSeries))) }

func (b *board) add(s *shown) {
	next := append(slices.Clone(b.list()), s)
	b.all.Store(&next)
}

func (b *board) remove(s *shown) {
	next := slices.DeleteFunc(slices.Clone(b.list()), func(x *shown) bool { return x == s })
	b.all.Store(&next)
	b.series.Add(s.user, -int64(len(s.values)))
}

// write writes the series of all clients, sorted, so that those with the same name are together.
func (b *board) write(w io.Writer) {
	var lines []string
	for _, s := range b.list() {
		lines = append(lines, *s.lines.Load()...)
	}
	slices.Sort(lines)
	for _, l := range lines {
		_, _ = io.WriteString(w, l)
	}
}

// show replaces the series of a client with those that it has pushed.
func (t *receiver) show(in *instance, m *message.PushTelemetry) kerror.Code {
	raw, err := batch.Unpack(batch.Codec(m.Codec), m.Metrics, maxUnpacked)
	var data otlp.MetricsData
	if err == nil {
		err = proto.Unmarshal(raw, &data)
	}
	if err != nil {
		t.node.Env.Log.Debug("cannot decode client metrics", "client_id", in.client.ID, "error", err)
		return kerror.InvalidRecord
	}
	if in.shown == nil {
		in.shown = &shown{user: in.client.User}
		in.shown.lines.Store(&[]string{})
		t.board.add(in.shown)
	}
	old := in.shown.values
	r := reading{old: old, values: map[string]float64{}, room: min(maxOwn, t.board.room(in.client.User)+len(old))}
	r.read(&data, &in.client, in.id)
	lines := make([]string, 0, len(r.values))
	for name, v := range r.values {
		lines = append(lines, name+" "+number(v)+"\n")
	}
	in.shown.values = r.values
	in.shown.lines.Store(&lines)
	t.board.series.Add(in.client.User, int64(len(r.values)-len(old)))
	t.dropped.Add(r.dropped)
	return kerror.None
}

// reading converts the metrics of one push to series.
type reading struct {
	old, values map[string]float64
	room        int
	dropped     int
}

func (r *reading) read(data *otlp.MetricsData, client *message.TelemetryClient, id message.ClientInstance) {
	for _, rm := range data.GetResourceMetrics() {
		l := &labels{}
		l.add(config.ClientID, client.ID)
		l.add(config.ClientInstanceID, kafka.TopicID(id).String())
		l.add(config.ClientSoftwareName, client.SoftwareName)
		l.add(config.ClientSoftwareVersion, client.SoftwareVersion)
		l.attributes(rm.GetResource().GetAttributes())
		for _, sm := range rm.GetScopeMetrics() {
			for _, m := range sm.GetMetrics() {
				r.metric(m, l)
			}
		}
	}
}

func (r *reading) metric(m *otlp.Metric, l *labels) {
	name := prefix + word(strings.TrimPrefix(m.GetName(), "org.apache.kafka."), maxName)
	for _, p := range m.GetGauge().GetDataPoints() {
		r.put(name, l.with(p.GetAttributes()), value(p), false)
	}
	delta := func(x otlp.AggregationTemporality) bool {
		return x == otlp.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA
	}
	for _, p := range m.GetSum().GetDataPoints() {
		r.put(name, l.with(p.GetAttributes()), value(p), delta(m.GetSum().GetAggregationTemporality()))
	}
	for _, p := range m.GetHistogram().GetDataPoints() {
		r.both(name, l.with(p.GetAttributes()), p.GetCount(), p.GetSum(), delta(m.GetHistogram().GetAggregationTemporality()))
	}
	for _, p := range m.GetExponentialHistogram().GetDataPoints() {
		r.both(name, l.with(p.GetAttributes()), p.GetCount(), p.GetSum(), delta(m.GetExponentialHistogram().GetAggregationTemporality()))
	}
	for _, p := range m.GetSummary().GetDataPoints() {
		r.both(name, l.with(p.GetAttributes()), p.GetCount(), p.GetSum(), false)
	}
}

// both adds the two series of a distribution: its count and its sum.
func (r *reading) both(name, labels string, count uint64, sum float64, delta bool) {
	r.put(name+"_count", labels, float64(count), delta)
	r.put(name+"_sum", labels, sum, delta)
}

// put adds one series. A delta is added to the value after the client's previous push.
func (r *reading) put(name, labels string, v float64, delta bool) {
	key := name + labels
	_, have := r.values[key]
	if !have && len(r.values) >= r.room {
		r.dropped++
		return
	}
	if delta && have {
		v += r.values[key]
	} else if delta {
		v += r.old[key]
	}
	r.values[key] = v
}

func value(p *otlp.NumberDataPoint) float64 {
	if i, ok := p.GetValue().(*otlp.NumberDataPoint_AsInt); ok {
		return float64(i.AsInt)
	}
	return p.GetAsDouble()
}

func number(v float64) string {
	if math.IsInf(v, 0) {
		return map[bool]string{true: "+Inf", false: "-Inf"}[v > 0]
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}

// labels are the labels of a series. If a name occurs twice, the first one counts, so that no client can
// pass for another.
type labels struct {
	names, values []string
}

func (l *labels) add(name, text string) {
	if name = word(name, maxLabel); name == "" || len(l.names) >= maxLabels || slices.Contains(l.names, name) {
		return
	}
	if strings.HasPrefix(name, "__") { // reserved by Prometheus: __name__ would fail the whole scrape
		return
	}
	if len(text) > maxLabel {
		text = strings.ToValidUTF8(text[:maxLabel], "")
	}
	l.names, l.values = append(l.names, name), append(l.values, metric.Escape(text))
}

func (l *labels) attributes(list []*common.KeyValue) {
	for _, a := range list {
		text := ""
		switch v := a.GetValue().GetValue().(type) {
		case *common.AnyValue_StringValue:
			text = v.StringValue
		case *common.AnyValue_BoolValue:
			text = strconv.FormatBool(v.BoolValue)
		case *common.AnyValue_IntValue:
			text = strconv.FormatInt(v.IntValue, 10)
		case *common.AnyValue_DoubleValue:
			text = number(v.DoubleValue)
		default:
			continue
		}
		l.add(a.GetKey(), text)
	}
}

// with returns the labels, and those of one data point, as text.
func (l *labels) with(list []*common.KeyValue) string {
	all := labels{slices.Clip(l.names), slices.Clip(l.values)}
	all.attributes(list)
	var b strings.Builder
	for i, n := range all.names {
		b.WriteString(map[bool]string{true: "{", false: ","}[i == 0])
		b.WriteString(n + `="` + all.values[i] + `"`)
	}
	b.WriteString("}")
	return b.String()
}

// word returns text as a name of letters, digits and underscores, cut to limit bytes.
func word(text string, limit int) string {
	text = text[:min(len(text), limit)]
	out := []byte(text)
	for i, c := range out {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9' || i == 0 && limit == maxLabel) {
			out[i] = '_'
		}
	}
	return string(out)
}
