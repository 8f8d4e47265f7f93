package kafkatools

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
)

// arity is how an option takes values, as its help shows it.
type arity string

const (
	none     arity = ""
	one      arity = " VALUE"
	optional arity = " [VALUE]"
	repeated arity = " VALUE (repeatable)"
)

type option struct {
	names string // space-separated: the name, then aliases from earlier Kafka versions
	arity arity
	usage string
}

var (
	serverOption = option{"bootstrap-server", one, "brokers to connect to, as HOST:PORT,..."}
	configOption = option{"command-config", one, "file of client properties"}
)

func help(options []option) string {
	var text strings.Builder
	for _, o := range options {
		fmt.Fprintf(&text, "  --%s%s\n        %s\n", strings.ReplaceAll(o.names, " ", ", --"), o.arity, o.usage)
	}
	return text.String()
}

type givenOption struct{ name, value string }

// arguments is a parsed command line. On a usage error, its methods return a placeholder; invalid keeps the first such error.
type arguments struct {
	values      map[string][]string
	ordered     []givenOption
	positionals []string
	invalid     error
}

func (a *arguments) reject(format string, args ...any) {
	a.invalid = cmp.Or(a.invalid, term.Usage(format, args...))
}

// findOption returns the option with a name, or else all that it abbreviates.
func findOption(options []option, name string) (found []option) {
	for _, o := range options {
		if slices.Contains(strings.Fields(o.names), name) {
			return []option{o}
		}
		if strings.Contains(" "+o.names, " "+name) {
			found = append(found, o)
		}
	}
	return found
}

func parse(options []option, args []string) *arguments {
	a := &arguments{values: map[string][]string{}}
	for i := 0; i < len(args) && a.invalid == nil; i++ {
		if !strings.HasPrefix(args[i], "-") {
			a.positionals = append(a.positionals, args[i])
			continue
		}
		given, value, inline := strings.Cut(args[i], "=")
		found := findOption(options, strings.TrimLeft(given, "-"))
		if given == "-z" || strings.HasPrefix(given, "--zookeeper") {
			a.reject("option %s is not supported, since Chronik has no ZooKeeper; use --bootstrap-server HOST:PORT", given)
			break
		}
		if len(found) != 1 {
			a.reject("option %s is not supported; --help lists those that are", given)
			break
		}
		name, takes := strings.Fields(found[0].names)[0], found[0].arity
		switch last := i+1 == len(args); {
		case takes == none && inline:
			a.reject("%s takes no value", given)
		case takes != none && takes != repeated && a.has(name):
			a.reject("%s is specified more than once", given)
		case inline || takes == none || (takes == optional && (last || strings.HasPrefix(args[i+1], "-"))):
		case last || strings.HasPrefix(args[i+1], "--"):
			a.reject("%s requires a value", given)
		default:
			i++
			value = args[i]
		}
		a.values[name] = append(a.values[name], value)
		a.ordered = append(a.ordered, givenOption{name, value})
	}
	return a
}

func (a *arguments) has(name string) bool    { return a.values[name] != nil }
func (a *arguments) text(name string) string { return cmp.Or(a.values[name]...) }

// list returns the trimmed values of a repeated option, or else the defaults.
func (a *arguments) list(name string, defaults ...string) (out []string) {
	if !a.has(name) {
		return defaults
	}
	for _, value := range a.values[name] {
		out = append(out, strings.TrimSpace(value))
	}
	return out
}

// addresses returns the HOST:PORT entries of a required option, without the names of listeners.
func (a *arguments) addresses(name, fallback string) (out []string) {
	for _, entry := range commaList(cmp.Or(a.text(name), fallback)) {
		if _, address, ok := strings.Cut(entry, "://"); ok {
			entry = address
		}
		host, port, err := net.SplitHostPort(entry)
		if err != nil {
			a.reject("--%s: invalid address %q; use HOST:PORT", name, entry)
		}
		out = append(out, net.JoinHostPort(cmp.Or(host, "localhost"), port))
	}
	if len(out) == 0 {
		a.reject("--%s is required; see --help", name)
	}
	return out
}

// atMostOne returns which of the mutually exclusive options was given, or "".
func (a *arguments) atMostOne(names ...string) string {
	given := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !a.has(name) })
	if len(given) > 1 {
		a.reject("--%s and --%s exclude each other", given[0], given[1])
	}
	return cmp.Or(given...)
}

func (a *arguments) exactlyOne(names ...string) string {
	name := a.atMostOne(names...)
	if name == "" {
		a.reject("--%s is required", strings.Join(names, " or --"))
	}
	return name
}

// onlyWith rejects options that are given without any of those in needed.
func (a *arguments) onlyWith(needed string, names ...string) {
	for _, name := range names {
		if a.has(name) && !slices.ContainsFunc(strings.Fields(needed), a.has) {
			a.reject("--%s needs --%s", name, strings.ReplaceAll(needed, " ", " or --"))
		}
	}
}

func (a *arguments) integer(what, text string, low, high int64) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < low || n > high {
		a.reject("%s: invalid value %q; use a number from %d to %d", what, text, low, high)
	}
	return n
}

// number returns an option's value, or -1 if it was not given.
func (a *arguments) number(name string, low, high int64) int64 {
	if !a.has(name) {
		return -1
	}
	return a.integer("--"+name, a.text(name), low, high)
}

// ids returns a list of partitions or nodes.
func (a *arguments) ids(what, list, separator string) (out []int32) {
	for id := range strings.SplitSeq(list, separator) {
		out = append(out, int32(a.integer(what, strings.TrimSpace(id), 0, math.MaxInt32)))
	}
	return out
}

func (a *arguments) millis(what, text string, fallback time.Duration) time.Duration {
	if text == "" {
		return fallback
	}
	return time.Duration(a.integer(what, text, 0, math.MaxInt32)) * time.Millisecond
}

// pattern compiles an expression that must match a whole name.
func (a *arguments) pattern(what, expression string) *regexp.Regexp {
	_, err := regexp.Compile(expression)
	whole, wholeErr := regexp.Compile("^(?:" + expression + ")$")
	if err = cmp.Or(err, wholeErr); err != nil {
		a.reject("%s: %v", what, err)
		return regexp.MustCompile("^$")
	}
	return whole
}

func choose[T any](a *arguments, what, text string, choices map[string]T) T {
	choice, ok := choices[text]
	if !ok {
		a.reject("%s: unsupported value %q; use one of %s", what, text, strings.Join(slices.Sorted(maps.Keys(choices)), ", "))
	}
	return choice
}

func commaList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

type properties map[string]string

func (p properties) on(key string) bool { return strings.EqualFold(strings.TrimSpace(p[key]), "true") }

// properties reads the properties file named by option file, and overrides it with the KEY=VALUE values of option pairs.
func (a *arguments) properties(file, pairs string) properties {
	p := properties{}
	if a.has(file) {
		read, err := credentials.ReadProperties(a.text(file))
		if err != nil {
			a.reject("--%s: %v", file, err)
		}
		maps.Copy(p, read)
	}
	for _, pair := range a.values[pairs] {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			a.reject("--%s takes KEY=VALUE", pairs)
		}
		p[strings.TrimSpace(key)] = value
	}
	return p
}

// withDefaults returns the KEY=VALUE pairs of an option, and defaults for the others. Kafka ignores unknown keys.
func (r *run) withDefaults(name string, defaults properties) properties {
	p := maps.Clone(defaults)
	for key, value := range r.properties("", name) {
		if _, known := defaults[key]; !known {
			r.warnf("ignoring unknown --%s %q\n", name, key)
		}
		p[key] = value
	}
	return p
}
