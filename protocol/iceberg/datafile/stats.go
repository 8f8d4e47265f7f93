package datafile

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"chronik/protocol/iceberg"
)

const (
	boundedColumns = 100 // only this many leading columns get bounds in Iceberg's statistics
	boundLength    = 16  // characters of a string, bytes of a binary value
	// boundPrefix is how many bytes of a value suffice to compute its bounds, and to tell whether they are truncated.
	boundPrefix = boundLength*utf8.UTFMax + 1
)

// summary describes some pages of a column.
type summary struct {
	entries, nulls, nans int64
	size, uncompressed   int64
	bounded              bool
	min, max             []byte // as stored, up to boundPrefix bytes
}

// compare orders two stored values, none of which is NaN. It puts -0 before +0.
func (p physical) compare(a, b []byte) int {
	switch p.typ {
	case format.Int32:
		return cmp.Compare(int32(le.Uint32(a)), int32(le.Uint32(b)))
	case format.Int64:
		return cmp.Compare(int64(le.Uint64(a)), int64(le.Uint64(b)))
	case format.Float, format.Double:
		return cmp.Compare(floatOrder(p.float(a)), floatOrder(p.float(b)))
	case format.FixedLenByteArray:
		if a[0] != b[0] {
			return cmp.Compare(int8(a[0]), int8(b[0]))
		}
	}
	return bytes.Compare(a, b)
}

func floatOrder(f float64) int64 {
	n := int64(math.Float64bits(f))
	return n ^ (n >> 63 & math.MaxInt64)
}

// addPage counts the column's open page, and returns its number of nulls.
func (s *summary) addPage(c *column) (nulls int64) {
	nulls = int64(len(c.defs) - bytes.Count(c.defs, []byte{c.maxDef}))
	s.entries += int64(len(c.defs))
	s.nulls += nulls
	float := c.isFloat()
	if c.maxRep > 0 && !float {
		return nulls
	}
	rest := c.values
	if len(rest) > 0 && !float {
		rest = c.candidates(rest)
	}
	for len(rest) > 0 {
		var v []byte
		v, rest = c.cut(rest)
		if float && math.IsNaN(c.float(v)) {
			s.nans++
		} else if c.maxRep == 0 {
			s.include(c.physical, v[:min(len(v), boundPrefix)])
		}
	}
	return nulls
}

// candidates returns some of a page's values, among them the lowest and the highest.
func (p physical) candidates(values []byte) []byte {
	if _, rest := p.cut(values); bytes.HasPrefix(values, rest) { // all are equal
		return values[:len(values)-len(rest)]
	}
	if p.typ != format.Int32 && p.typ != format.Int64 {
		return values
	}
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for ; len(values) > 0; values = values[p.width:] {
		x := int64(p.integer(values).lo)
		low, high = min(low, x), max(high, x)
	}
	return p.appendInteger(p.appendInteger(nil, fromInt64(low)), fromInt64(high))
}

func (s *summary) include(p physical, v []byte) {
	switch {
	case !s.bounded:
		s.min, s.max = append([]byte{}, v...), append([]byte{}, v...)
		s.bounded = true
	case p.compare(v, s.max) > 0:
		s.max = append(s.max[:0], v...)
	case p.compare(v, s.min) < 0:
		s.min = append(s.min[:0], v...)
	}
}

func (s *summary) add(p physical, other summary) {
	s.entries += other.entries
	s.nulls += other.nulls
	s.nans += other.nans
	s.size += other.size
	if other.bounded {
		s.include(p, other.min)
		s.include(p, other.max)
	}
}

// bounds returns short bounds in the stored form. Nil means none.
func (s *summary) bounds(kind iceberg.Kind) (lower, upper []byte) {
	switch {
	case !s.bounded:
		return nil, nil
	case kind == iceberg.String:
		return cutString(s.min), roundUpString(s.max)
	case kind == iceberg.Binary:
		return s.min[:min(len(s.min), boundLength)], roundUpBinary(s.max)
	}
	return s.min, s.max
}

func cutString(s []byte) []byte {
	end := 0
	for range boundLength {
		_, n := utf8.DecodeRune(s[end:])
		end += n
	}
	return s[:end]
}

func roundUpString(s []byte) []byte {
	prefix := cutString(s)
	if len(prefix) == len(s) {
		return s
	}
	for len(prefix) > 0 {
		r, n := utf8.DecodeLastRune(prefix)
		prefix = prefix[:len(prefix)-n]
		if r < utf8.MaxRune {
			return utf8.AppendRune(slices.Clip(prefix), r+1) // a surrogate becomes U+FFFD, which is higher
		}
	}
	return nil
}

func roundUpBinary(b []byte) []byte {
	if len(b) <= boundLength {
		return b
	}
	for i := boundLength - 1; i >= 0; i-- {
		if b[i] < 0xFF {
			return append(b[:i:i], b[i]+1)
		}
	}
	return nil
}

// chunkStats returns Parquet's statistics of the open row group.
func (c *column) chunkStats() format.Statistics {
	stats := format.Statistics{NullCount: c.chunk.nulls}
	lower, upper := c.chunk.bounds(c.node.Type.Kind)
	// Some engines order NaN above all numbers, and would skip it by the maximum.
	if upper == nil || c.chunk.nans > 0 {
		return stats
	}
	// Parquet wants a zero bound to include both zeros.
	if c.isFloat() && c.float(lower) == 0 {
		lower = c.appendFloat(nil, math.Copysign(0, -1))
	}
	if c.isFloat() && c.float(upper) == 0 {
		upper = c.appendFloat(nil, 0)
	}
	stats.MinValue, stats.MaxValue = lower, upper
	stats.IsMinValueExact = thrift.New(bytes.Equal(lower, c.chunk.min))
	stats.IsMaxValueExact = thrift.New(bytes.Equal(upper, c.chunk.max))
	return stats
}

// fileStats returns Iceberg's statistics of the finished row groups.
func (c *column) fileStats(withBounds bool) iceberg.ColumnStats {
	stats := iceberg.ColumnStats{ID: c.node.ID, Size: c.file.size, Values: c.file.entries, Nulls: c.file.nulls}
	if c.isFloat() {
		stats.NaNs = new(c.file.nans)
	}
	if !withBounds || !c.file.bounded {
		return stats
	}
	stats.Lower, stats.Upper = c.file.bounds(c.node.Type.Kind)
	if c.node.Type.Kind == iceberg.Decimal {
		lower, upper := c.integer(stats.Lower).bigEndian(), c.integer(stats.Upper).bigEndian()
		stats.Lower, stats.Upper = trimSign(lower[:]), trimSign(upper[:])
	}
	return stats
}
