package recordview

import (
	"cmp"
	"math/big"
	"time"
)

// maxSecondsBits covers any int64 of milliseconds. Package time overflows near the end of int64.
const maxSecondsBits = 54

// instant is a count of time units since 1970, or since midnight. When compared with a plain number, it acts as its count.
type instant struct {
	count number
	unit  time.Duration
}

func (t instant) String() string { return string(t.count) }

// countIn converts t to another unit.
func (e *evaluation) countIn(t instant, unit time.Duration) *big.Rat {
	count := e.rational(t.count)
	return count.Mul(count, big.NewRat(int64(t.unit), int64(unit)))
}

// parseInstant reads a date or an RFC 3339 time, which is also how Protobuf's Timestamp is shown.
func parseInstant(text string) (instant, bool) {
	if len(text) > maxDigits {
		return instant{}, false
	}
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			millis := big.NewRat(int64(t.Nanosecond()), int64(time.Millisecond))
			return instant{numberOf(millis.Add(millis, big.NewRat(1000*t.Unix(), 1))), time.Millisecond}, true
		}
	}
	return instant{}, false
}

func asInstant(x operand) (instant, bool) {
	if text, ok := x.(string); ok {
		return parseInstant(text)
	}
	t, ok := x.(instant)
	return t, ok
}

// align converts two instants to one unit: milliseconds, if theirs differ. One may be a date in a string.
// Other operands stay as they are.
func (e *evaluation) align(a, b operand) (_, _ operand) {
	if unitOf(a) == 0 && unitOf(b) == 0 {
		return a, b
	}
	x, first := asInstant(a)
	y, second := asInstant(b)
	switch {
	case !first || !second:
		return a, b
	case x.unit == y.unit:
		return x, y
	}
	return e.inMillis(x), e.inMillis(y)
}

func (e *evaluation) inMillis(t instant) instant {
	return instant{numberOf(e.countIn(t, time.Millisecond)), time.Millisecond}
}

// unitOf returns 0 unless x is an instant.
func unitOf(x operand) time.Duration {
	t, _ := x.(instant)
	return t.unit
}

// shift implements + and - for numbers and instants. An instant moves by a number of its units, or by a time of day.
// The difference between two instants is a plain number.
func (e *evaluation) shift(op string, a, b operand) operand {
	a, b = e.align(a, b)
	x := e.rational(a)
	y := e.rational(b)
	unit := cmp.Or(unitOf(a), unitOf(b))
	if op == "-" {
		y.Neg(y)
	}
	count, distance := numberOf(x.Add(x, y)), op == "-" && unitOf(b) != 0
	if unit == 0 || distance {
		return count
	}
	return instant{count, unit}
}

// parseDate implements date(). It rounds down to whole milliseconds, the precision of a record's timestamp.
func parseDate(e *evaluation, x operand) operand {
	if t, ok := asInstant(x); ok {
		millis := e.countIn(t, time.Millisecond)
		return instant{number(new(big.Int).Div(millis.Num(), millis.Denom()).String()), time.Millisecond}
	}
	return e.mismatch("a date such as 2030-01-31 or 2030-01-31T12:00:00Z", x)
}

// formatTime implements time(). It treats a plain number as milliseconds, and prints 3, 6 or 9 decimal places as needed.
func formatTime(e *evaluation, x operand) operand {
	t, ok := asInstant(x)
	if !ok && e.decimal(x) != nil {
		t, ok = instant{number(digits(x)), time.Millisecond}, true
	}
	if !ok {
		return e.mismatch("a time, or milliseconds since 1970", x)
	}
	exact := e.countIn(t, time.Nanosecond)
	seconds, nanos := new(big.Int).DivMod(exact.Num(), big.NewInt(int64(time.Second)), new(big.Int))
	if !exact.IsInt() || seconds.BitLen() > maxSecondsBits {
		return e.mismatch("a time, or milliseconds since 1970", x)
	}
	places := ".000"
	for rest := nanos.Int64() % 1e6; rest != 0; rest = rest * 1000 % 1e6 {
		places += "000"
	}
	return time.Unix(seconds.Int64(), nanos.Int64()).UTC().Format("2006-01-02T15:04:05" + places + "Z")
}
