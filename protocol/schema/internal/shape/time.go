package shape

import (
	"strings"
	"time"
)

const (
	day = 24 * time.Hour
	// Query engines fail on times outside the years 1 to 9999.
	minMicros, maxMicros = -62135596800_000000, 253402300799_999999

	outOfRange = "the time is out of range: its year must be 1 to 9999"
)

// TimeType says how a number or string stands for a point in time.
type TimeType struct {
	Kind Kind
	Unit time.Duration // 0 for a string
}

// ConnectTimes maps the names of Kafka Connect's and Debezium's date and timestamp types to TimeTypes. Times of day stay numbers.
var ConnectTimes = map[string]TimeType{
	"org.apache.kafka.connect.data.Date":      {Date, day},
	"org.apache.kafka.connect.data.Timestamp": {Timestamp, time.Millisecond},
	"io.debezium.time.Date":                   {Date, day},
	"io.debezium.time.Timestamp":              {LocalTimestamp, time.Millisecond},
	"io.debezium.time.MicroTimestamp":         {LocalTimestamp, time.Microsecond},
	"io.debezium.time.NanoTimestamp":          {LocalTimestamp, time.Nanosecond},
	"io.debezium.time.ZonedTimestamp":         {Timestamp, 0},
}

// IsTime reports whether k is a date or a timestamp.
func (k Kind) IsTime() bool { return k == Date || k == Timestamp || k == LocalTimestamp }

// Count emits x as a time of x units since 1970, or as a plain integer if unit is 0 or t is not a time.
func (o *Output) Count(t *Target, x int64, unit time.Duration) {
	switch micros := unit.Microseconds(); {
	case unit == 0 || !t.Kind.IsTime():
		o.Integer(t, x)
	case (t.Kind == Date) != (unit == day):
		o.Mismatch(t)
	case unit == time.Nanosecond:
		o.Time(t, time.Unix(0, x))
	case x < minMicros/micros || x > maxMicros/micros:
		o.Unfit(t, outOfRange)
	case t.Kind == Date:
		o.Int(x)
	default:
		o.Int(x * micros)
	}
}

// Time emits a timestamp.
func (o *Output) Time(t *Target, at time.Time) {
	if !t.Kind.IsTime() {
		o.Mismatch(t)
		return
	}
	if at.Nanosecond()%1000 != 0 {
		o.Round(t)
	}
	o.Count(t, at.UnixMicro(), time.Microsecond)
}

// timeLayouts has RFC 3339, and the other forms of ISO 8601 that Python, Java and PostgreSQL write.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00"}

func parseTime(text string) (time.Time, bool) {
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range timeLayouts {
		if at, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// TimeText parses and emits a date, or a timestamp with an offset from UTC.
func (o *Output) TimeText(t *Target, text string) {
	if t.Kind == Date {
		if at, err := time.Parse(time.DateOnly, text); err == nil {
			o.Count(t, at.Unix()/int64(day/time.Second), day)
		} else {
			o.Unfit(t, "expected a date such as 2030-01-31")
		}
		return
	}
	// Unlike package time, the RFC allows lower case and leap seconds.
	const seconds = len("2006-01-02T15:04")
	var leap time.Duration
	if len(text) > seconds && strings.HasPrefix(text[seconds:], ":60") {
		text, leap = text[:seconds]+":59"+text[seconds+3:], time.Second
	}
	if strings.HasSuffix(text, "]") { // Java's ZonedDateTime appends the zone's name
		text, _, _ = strings.Cut(text, "[")
		o.Undeclared = o.Undeclared || !t.Copy
	}
	at, ok := parseTime(text)
	if !ok {
		o.Unfit(t, "expected a date-time with a time zone, such as 2030-01-31T12:00:00Z")
		return
	}
	if _, offset := at.Zone(); offset != 0 || leap != 0 {
		o.Round(t)
	}
	o.Time(t, at.Add(leap))
}
