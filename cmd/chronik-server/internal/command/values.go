package command

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// TimeHelp describes what ParseTime reads.
const TimeHelp = "TIME is " + timeForms + "."

const timeForms = "an age such as 10min or 7d, a date such as 2026-01-31, 2026-01-31T14:00 or 2026-01-31T14:00:00Z, " +
	"or a timestamp in milliseconds"

// Number returns an option that must be within a range if it is given.
func (r *Run) Number(name string, least, most int64) (int64, error) {
	n := r.CLI.Int64(name)
	if r.CLI.IsSet(name) && (n < least || n > most) {
		return 0, term.Usage("--%s %d: must be between %d and %d", name, n, least, most)
	}
	return n, nil
}

// Values returns the values of a Repeated option.
func (r *Run) Values(name string) []string { return *r.CLI.Generic(name).(*repeated) }

// ParsePairs reads KEY=VALUE arguments.
func ParsePairs(pairs []string) (map[string]string, error) {
	out := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, term.Usage("invalid config %q; use KEY=VALUE", pair)
		}
		if _, twice := out[key]; twice {
			return nil, term.Usage("config %s is specified more than once", key)
		}
		out[key] = value
	}
	return out, nil
}

// ParsePartitions reads lists such as "0,2".
func ParsePartitions(lists ...string) (out []int32, err error) {
	for _, list := range lists {
		for word := range strings.SplitSeq(list, ",") {
			n, err := strconv.ParseUint(strings.TrimSpace(word), 10, 31)
			if err != nil {
				return nil, term.Usage("invalid partition %q; use numbers, for example 0,2", word)
			}
			out = append(out, int32(n))
		}
	}
	return out, nil
}

// ParseTime reads a duration before now, or a time as config.ParseInstant does.
func ParseTime(text string, now time.Time) (time.Time, bool) {
	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d), d >= 0 && strings.TrimLeft(text, "+-") != "0" // a bare 0 could mean now, 1970 or an offset
	}
	if plain, err := config.Plain("age.ms", text); err == nil && plain != text { // the units of configs
		ms, _ := strconv.ParseInt(plain, 10, 64)
		return now.Add(-time.Duration(ms) * time.Millisecond), ms < math.MaxInt64/int64(time.Millisecond)
	}
	return config.ParseInstant(text, now.Location())
}

// minutesOrMonths matches the ages that configs refuse as ambiguous.
var minutesOrMonths = regexp.MustCompile(`^\+?[0-9.]+m$`)

// AmbiguousAge reports whether an age could mean minutes or months.
func AmbiguousAge(text string) bool { return minutesOrMonths.MatchString(text) }

// Time parses an option with ParseTime. It warns of an ambiguous age if the command changes data, or runs at a terminal.
func (r *Run) Time(name string) (time.Time, bool) {
	text := r.CLI.String(name)
	t, ok := ParseTime(text, time.Now())
	if ok && AmbiguousAge(text) && (r.command.Confirm != 0 || interactive()) {
		r.Note("warning: --%s %s means minutes, not months: %s; write %sin for minutes, or use days, such as 30d",
			name, text, TimeText(t), text)
	}
	return t, ok
}

// TimeText returns a time in a form that ParseTime reads.
func TimeText(t time.Time) string { return t.Local().Format("2006-01-02T15:04:05.999Z07:00") }

// PositionFlags names the options with which a command takes a position. An empty name is not offered.
type PositionFlags struct{ Start, End, Offset, Time string }

// Position returns the one position that was given. If there is none, it returns fallback, or fails if that is nil.
func (r *Run) Position(f PositionFlags, fallback *admin.Position) (admin.Position, error) {
	var offered []string
	var given []admin.Position
	for _, name := range []string{f.Start, f.End, f.Offset, f.Time} {
		if name == "" {
			continue
		}
		switch offered = append(offered, "--"+name); {
		case !r.CLI.IsSet(name):
		case name == f.Start && r.CLI.Bool(name):
			given = append(given, admin.Start())
		case name == f.End && r.CLI.Bool(name):
			given = append(given, admin.End())
		case name == f.Offset:
			given = append(given, admin.AtOffset(r.CLI.Int64(name)))
		case name == f.Time:
			t, ok := r.Time(name)
			if !ok {
				return admin.End(), term.Usage("--%s: invalid time %q; use %s", name, r.CLI.String(name), timeForms)
			}
			given = append(given, admin.AtTime(t))
		}
	}
	switch {
	case len(given) == 1:
		return given[0], nil
	case len(given) == 0 && fallback != nil:
		return *fallback, nil
	}
	return admin.End(), term.Usage("specify one of %s", strings.Join(offered, ", "))
}
