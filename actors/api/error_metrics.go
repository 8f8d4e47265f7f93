package api

import (
	"reflect"
	"strings"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/metric"
	"chronik/protocol"
	"chronik/protocol/kerror"
)

// errorMetrics counts the error codes in responses, by API and code. Like Kafka, it counts every topic, partition
// or group of a response that has an error. It finds them by reflection, so no handler can forget to count.
type errorMetrics struct {
	set     *metrics.Set
	layouts [kmsg.MaxKey + 1]atomic.Pointer[errorLayout] // by API key, built at first use
}

// errorLayout says where a type has error codes.
type errorLayout struct {
	codes  []int // fields that are codes
	nested []nestedLayout
}

// nestedLayout is a field that is a struct, or a slice of structs, with error codes.
type nestedLayout struct {
	field int
	*errorLayout
}

func layoutOf(t reflect.Type) *errorLayout {
	l := &errorLayout{}
	for i := range t.NumField() {
		f := t.Field(i)
		inner := f.Type
		if inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		switch {
		case f.Type.Kind() == reflect.Int16 && strings.HasSuffix(f.Name, "ErrorCode"):
			l.codes = append(l.codes, i)
		case inner.Kind() == reflect.Struct && f.IsExported():
			if n := layoutOf(inner); len(n.codes)+len(n.nested) > 0 {
				l.nested = append(l.nested, nestedLayout{i, n})
			}
		}
	}
	return l
}

// tally adds the errors in v to counts, which stays nil if there are none.
func (l *errorLayout) tally(v reflect.Value, counts map[kerror.Code]int) map[kerror.Code]int {
	for _, i := range l.codes {
		if code := kerror.Code(v.Field(i).Int()); code != kerror.None {
			if counts == nil {
				counts = map[kerror.Code]int{}
			}
			counts[code]++
		}
	}
	for _, n := range l.nested {
		f := v.Field(n.field)
		if f.Kind() == reflect.Struct {
			counts = n.tally(f, counts)
			continue
		}
		for i := range f.Len() {
			counts = n.tally(f.Index(i), counts)
		}
	}
	return counts
}

// count adds a response's error codes to the metrics. It allocates nothing for a response without errors.
func (m *errorMetrics) count(resp kmsg.Response) {
	v := reflect.ValueOf(resp).Elem()
	l := m.layouts[resp.Key()].Load()
	if l == nil {
		l = layoutOf(v.Type())
		m.layouts[resp.Key()].Store(l)
	}
	for code, n := range l.tally(v, nil) {
		name := metric.Name("chronik_request_errors_total", "api", protocol.Name(resp.Key()), "code", code.String())
		m.set.GetOrCreateCounter(name).Add(n)
	}
}
