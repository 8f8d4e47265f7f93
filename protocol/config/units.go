package config

import (
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Units are for clients, which convert them before they send a value. Like Kafka, a node accepts only numbers.

type unit struct {
	name string
	size int64 // milliseconds or bytes
}

// measure describes the dimension of a config, time or size, and its units.
type measure struct {
	units []unit // the largest first
	step  unit   // what the value 1 stands for
	hint  string
}

var (
	timeUnits = []unit{{"d", 86_400_000}, {"h", 3_600_000}, {"min", 60_000}, {"s", 1000}, {"ms", 1}}
	timeSteps = map[string]int64{"ms": 1, "seconds": 1000, "minutes": 60_000, "hours": 3_600_000}
	sizeUnits = []unit{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6},
		{"KiB", 1 << 10}, {"KB", 1e3}, {"B", 1}}

	amount  = regexp.MustCompile(`([0-9]{1,20}(?:\.[0-9]{1,20})?) ?([A-Za-z]+)`)
	amounts = regexp.MustCompile(`^(?:` + amount.String() + ` ?){1,5}$`)
)

// measureOf infers a config's measure from its name, so that it also covers configs that only Apache Kafka has.
func measureOf(name string) (measure, bool) {
	words := strings.Split(name, ".")
	last := words[len(words)-1]
	switch {
	case timeSteps[last] > 0:
		return measure{timeUnits, unit{last, timeSteps[last]}, "ms, s, min, h or d"}, true
	case slices.Contains(words, "bytes"), strings.HasSuffix(name, ".buffer.size"), strings.HasSuffix(name, ".throttled.rate"):
		return measure{sizeUnits, unit{"bytes", 1}, "B, KiB, MiB, GiB, TiB, or KB, MB, GB, TB for powers of 1000"}, true
	}
	return measure{}, false
}

// Plain converts a value with units, such as 7d, 1h30min or 1.5GiB, to the number that a broker expects for a config.
// It returns any other value as it is, for the broker to judge.
func Plain(name, text string) (string, error) {
	m, ok := measureOf(name)
	if !ok || !amounts.MatchString(strings.TrimSpace(text)) {
		return text, nil
	}
	total := new(big.Rat)
	for _, match := range amount.FindAllStringSubmatch(text, -1) {
		// No unit is guessed: 6m might mean months, and 1Mb a megabit.
		i := slices.IndexFunc(m.units, func(u unit) bool { return u.name == match[2] })
		if i < 0 {
			return "", refuse(name, "%s=%s: unknown unit %q; use %s", name, text, match[2], m.hint)
		}
		n, _ := new(big.Rat).SetString(match[1]) // the pattern admits only decimals
		total.Add(total, n.Mul(n, big.NewRat(m.units[i].size, m.step.size)))
	}
	switch {
	case !total.IsInt():
		return "", refuse(name, "%s=%s: not a whole number of %s", name, text, m.step.name)
	case !total.Num().IsInt64():
		return "", refuse(name, "%s=%s: too large", name, text)
	}
	return total.Num().String(), nil
}

// Readable returns a value with a unit, which Plain converts back exactly, or "" if that would be no easier to read.
func Readable(name, text string) string {
	m, ok := measureOf(name)
	n, err := strconv.ParseInt(text, 10, 64)
	if !ok || err != nil || n <= 0 || n > math.MaxInt64/m.step.size {
		return ""
	}
	n *= m.step.size
	for _, u := range m.units {
		if u.size > m.step.size && n%u.size == 0 {
			return strconv.FormatInt(n/u.size, 10) + u.name
		}
	}
	return ""
}
