package avro

import (
	"cmp"
	"strings"
	"time"

	"chronik/protocol/schema/internal/shape"
)

// timeUnits maps the logical types for dates and times to their units.
var timeUnits = map[string]time.Duration{
	"date":                   24 * time.Hour,
	"time-millis":            time.Millisecond,
	"time-micros":            time.Microsecond,
	"timestamp-millis":       time.Millisecond,
	"timestamp-micros":       time.Microsecond,
	"timestamp-nanos":        time.Nanosecond,
	"local-timestamp-millis": time.Millisecond,
	"local-timestamp-micros": time.Microsecond,
	"local-timestamp-nanos":  time.Nanosecond,
}

// timeUnit returns the unit of n's logical date or time type, or 0. The specification ignores a logical type on the
// wrong base type.
func (n *node) timeUnit() time.Duration {
	base := kindLong
	if n.logical == "date" || n.logical == "time-millis" {
		base = kindInt
	}
	if n.kind != base {
		return 0
	}
	return timeUnits[n.logical]
}

// connectTime returns the time type that n's "connect.name" property declares, if any. A logical type takes precedence.
func (n *node) connectTime() shape.TimeType {
	t := shape.ConnectTimes[n.source.Get("connect.name").Str()]
	fits := n.kind == kindInt || n.kind == kindLong
	if t.Unit == 0 {
		fits = n.kind == kindString
	}
	if !fits || n.timeUnit() != 0 {
		return shape.TimeType{}
	}
	return t
}

// timesOfDay maps Debezium's time-of-day types to their units. Debezium chooses among them by a column's precision.
var timesOfDay = map[string]time.Duration{
	"io.debezium.time.Time":      time.Millisecond,
	"io.debezium.time.MicroTime": time.Microsecond,
	"io.debezium.time.NanoTime":  time.Nanosecond,
}

// unit is timeUnit with the types of Kafka Connect.
func (n *node) unit() time.Duration {
	return cmp.Or(n.timeUnit(), n.connectTime().Unit, timesOfDay[n.source.Get("connect.name").Str()])
}

func (n *node) findEpochUnit() time.Duration {
	if unit := n.timeUnit(); unit != 0 && !strings.HasPrefix(n.logical, "time-") {
		return unit
	}
	return n.connectTime().Unit
}

// takesText reports whether n is a date or timestamp that Encode also accepts as a string.
func (n *node) takesText() bool {
	return timeUnits[n.logical] != 0 && (n.logical == "date" || strings.HasPrefix(n.logical, "timestamp-"))
}

// Time marks a number in decoded JSON that counts time since 1970, or since midnight.
type Time struct {
	Offset int // of its first byte
	Unit   time.Duration
}
