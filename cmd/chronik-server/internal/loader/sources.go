package loader

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// setting is a value and where it was set.
type setting struct {
	value  string
	origin string // for messages: the flag, the variable, or the key with its file and line
	rank   int    // the higher one has precedence; 0: not set
}

// The ranks of the sources.
const (
	rankFile = iota + 1
	rankKafkaEnv
	rankInitScripts
	rankEnv
	rankOverride
	rankFlag
)

func (l *loader) notice(level slog.Level, message string, attrs ...slog.Attr) {
	l.s.Notices = append(l.s.Notices, config.Notice{Level: level, Message: message, Attrs: attrs})
}

func (l *loader) setupIgnored(message string, attrs ...slog.Attr) {
	l.s.Notices = append(l.s.Notices, config.Notice{Level: slog.LevelWarn, Message: message, Attrs: attrs, SetupIgnored: true})
}

// readSources collects the options and properties of all sources.
func (l *loader) readSources() error {
	if len(l.given.Flags)+len(l.given.Overrides) > 0 {
		l.s.Sources = append(l.s.Sources, "command line")
	}
	for name, v := range l.given.Flags {
		l.options[name] = setting{v, "--" + name, rankFlag}
	}
	for _, o := range l.given.Overrides {
		key, v, ok := strings.Cut(o, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return fmt.Errorf("--override %q: use --override KEY=VALUE", o)
		}
		l.put(key, setting{strings.TrimSpace(v), "--override " + shownKey(key), rankOverride})
	}
	l.s.InImage = l.given.Env(imageVariable) == "true"
	l.readChronikVariables()
	l.findConfigFile()
	shared := l.readKafkaVariables()
	if err := l.readFile(); err != nil {
		return err
	}
	if err := l.readInitSettings(); err != nil {
		return err
	}
	if err := l.resolveReferences(); err != nil {
		return err
	}
	l.deriveListeners()
	l.readSecretVariables(shared)
	l.putSharedVariables(shared)
	l.confluentLocal()
	l.readBitnami()
	return l.resolveReferences() // in the variables that were added since
}

// put sets a property, unless a source with a higher precedence has set it. Within a source the last one wins.
func (l *loader) put(key string, s setting) {
	if s.rank >= l.properties[key].rank {
		l.properties[key] = s
	}
}

func (l *loader) readFile() error {
	name, origin := l.value("config")
	l.s.ConfigFile = name
	switch {
	case origin == "":
		return nil
	case name == "":
		return fmt.Errorf(emptyText, origin)
	}
	raw, err := l.given.ReadFile(name)
	if err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	lines, err := parseProperties(raw)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(lines) == 0 {
		l.notice(slog.LevelWarn, "config file has no settings", slog.String("file", name))
	}
	l.putLines(name, lines, rankFile)
	return nil
}

func (l *loader) putLines(name string, lines []line, rank int) {
	for _, e := range lines {
		if e.key == literalKey || e.key == "previous-"+literalKey {
			e.value = e.raw
		}
		key := strings.TrimSpace(e.key) // Java keeps a no-break space, and Kafka then ignores the line
		origin := fmt.Sprintf("%s (%s line %d)", shownKey(key), name, e.number)
		l.put(key, setting{strings.TrimSpace(e.value), origin, rank})
	}
	l.s.Sources = append(l.s.Sources, name)
}

// classify turns properties into options where they name one, and checks all others.
func (l *loader) classify() {
	keys := slices.SortedFunc(maps.Keys(l.properties), func(a, b string) int {
		return cmp.Or(l.properties[b].rank-l.properties[a].rank, strings.Compare(a, b))
	})
	var ineffective []string
	unknown := 0
	for _, key := range keys {
		p := l.properties[key]
		if o := optionOfKey(key); o != nil {
			l.optionProperty(o, key, p)
			continue
		}
		if !config.IsBrokerConfig(key) {
			unknown++
			if unknown > maxUnknownKeys {
				l.fail("more than %d unknown settings; expected Kafka broker configs as key=value", maxUnknownKeys)
				return
			}
			l.unknownKey(key, p)
			continue
		}
		switch c := config.CheckStatic(key, p.value); {
		case c.Identity:
		case c.Err != nil:
			l.fail("%s: %v", p.origin, c.Err)
		case c.ClusterOnly:
			l.fail("%s: %s cannot be set for one node; remove it, and set it as a dynamic config of the cluster", p.origin, key)
		case c.Ineffective && c.Warning != "":
			l.notice(slog.LevelWarn, "setting has no effect", slog.String("setting", p.origin),
				slog.String("detail", c.Warning))
		case c.Ineffective:
			ineffective = append(ineffective, key)
		case c.Warning != "":
			l.notice(slog.LevelWarn, "value has no effect", slog.String("setting", p.origin),
				slog.String("detail", c.Warning))
		}
	}
	if len(ineffective) > 0 {
		slices.Sort(ineffective)
		l.notice(slog.LevelInfo, "settings have no effect in Chronik",
			slog.String("settings", strings.Join(ineffective, ",")))
	}
}

// keepProperties stores the static broker configs in the settings.
func (l *loader) keepProperties() {
	for key, p := range l.properties {
		if config.CheckStatic(key, p.value).Err != nil {
			continue
		}
		if l.s.Kafka == nil {
			l.s.Kafka = map[string]string{}
		}
		l.s.Kafka[key] = p.value
	}
}

func (l *loader) optionProperty(o *config.Option, key string, p setting) {
	_, hasDirs := l.properties["log.dirs"]
	switch {
	case o.Name == "config":
		l.fail("%s: name the config file with --config or CHRONIK_CONFIG", p.origin)
	case key == "log.dir" && hasDirs: // as in Kafka
	case o.Name == "node-id" && key != o.Name && p.value == "-1": // Kafka's "not set"
	case key == "data-dir" && strings.Contains(p.value, ","):
		l.fail("%s: expected one directory, not a list", p.origin)
	default:
		l.imply(o.Name, p.value, p)
	}
}

func optionOfKey(key string) *config.Option {
	for i := range config.Options {
		if config.Options[i].Name == key || slices.Contains(config.Options[i].Keys, key) {
			return &config.Options[i]
		}
	}
	return nil
}

// option returns an option's setting with the highest precedence.
func (l *loader) option(name string) setting { return l.options[name] }

// value returns the text of an option and where it was set. Both are empty if it is not set.
func (l *loader) value(name string) (text, origin string) {
	s := l.option(name)
	return s.value, s.origin
}

// rank returns the precedence of the source that an option was set by, 0 if it is not set.
func (l *loader) rank(name string) int { return l.option(name).rank }

// property returns the setting of a Kafka broker config with the highest precedence.
func (l *loader) property(name string) (setting, bool) {
	s, ok := l.properties[name]
	return s, ok
}

// imply sets an option to a value that follows from a property, unless a source with a higher precedence sets it.
func (l *loader) imply(option, value string, from setting) {
	switch old := l.options[option]; {
	case old.rank == from.rank && old.value != value:
		l.fail("%s and %s set --%s to different values; remove one of them", from.origin, old.origin, option)
	case old.rank < from.rank:
		l.options[option] = setting{value, from.origin, from.rank}
	}
}
