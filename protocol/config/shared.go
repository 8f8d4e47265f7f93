package config

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// maxShared is the longest value that is registered verbatim, in bytes. Longer text is registered as a hash.
	maxShared = 128
	// digestPrefix marks a value that was replaced by its hash, and so can be compared but not applied.
	digestPrefix = "sha256:"
	// withheld replaces text from a config provider, which may be a secret. It is not compared.
	withheld = "(from a provider)"
)

// Shared returns the static settings that a node registers: those that concern the cluster, in canonical form.
func (s *Settings) Shared() map[string]string {
	out := canonical(s.Kafka)
	if s.Role == ControllerOnly { // Kafka's sample file spells out topic defaults; they must not override the brokers' values
		maps.DeleteFunc(out, func(name, text string) bool {
			r := find(brokerRows, name)
			return r.means != "" && text == r.canonicalDefault()
		})
	}
	if _, set := out[TieringSwitch]; !set && s.ObjectStore != "" {
		out[TieringSwitch] = "true"
	}
	for _, name := range s.Provided {
		if _, set := out[name]; set && find(brokerRows, name).freeText() {
			out[name] = withheld
		}
	}
	return out
}

// ToRegistered returns canonical settings as nodes store and send them. That format has offsets.retention.minutes in
// milliseconds, and a capped move rate.
func ToRegistered(settings map[string]string) map[string]string {
	settings = capMoveRate(settings)
	return withOffsetsRetention(settings, func(minutes int64) int64 { return minutes * time.Minute.Milliseconds() })
}

// FromRegistered is the reverse of ToRegistered.
func FromRegistered(settings map[string]string) map[string]string {
	settings = uncapMoveRate(settings)
	return withOffsetsRetention(settings, func(millis int64) int64 { return millis / time.Minute.Milliseconds() })
}

// capForLevel5 caps offsets.retention.minutes at the largest value that release 0.4.0 can decode. That release parses
// the milliseconds as a 32-bit number, and rejects all the settings on overflow.
func capForLevel5(settings map[string]string) {
	most := math.MaxInt32 / time.Minute.Milliseconds()
	maps.Copy(settings, withOffsetsRetention(settings, func(minutes int64) int64 { return min(minutes, most) }))
}

func withOffsetsRetention(settings map[string]string, convert func(int64) int64) map[string]string {
	n, err := strconv.ParseInt(settings[keyOffsetsRetention], 10, 64)
	if err != nil {
		return settings
	}
	return Merge(settings, map[string]string{keyOffsetsRetention: strconv.FormatInt(convert(n), 10)})
}

// CheckShared returns an error if another node's value for an agreed setting is invalid in this release.
func CheckShared(settings map[string]string) error {
	for _, name := range sortedKeys(settings) {
		if r := find(brokerRows, name); r != nil && r.scope.merge != nil {
			if _, _, err := acceptBroker(name, settings[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Changed returns the registered configs in which two sources differ.
func Changed(old, next map[string]string) []string {
	old, next = canonical(old), canonical(next)
	return slices.DeleteFunc(sortedKeys(Merge(old, next)), func(name string) bool {
		was, had := old[name]
		now, has := next[name]
		return had == has && was == now
	})
}

// freeText reports whether a registered config may be more than a number or a keyword.
func (r *row) freeText() bool {
	return r.scope.merge == nil && slices.Contains([]Type{TypeString, TypeList, TypeClass}, r.typ)
}

// spellings returns the names under which a broker config can be set, by precedence.
func (r *row) spellings() []string {
	if r.means == "" {
		return []string{r.name}
	}
	return synonymsOf(r.means)
}

// canonical returns the registered configs of one source, each under its first name and in that name's unit. Equal
// values get equal text.
func canonical(source map[string]string) map[string]string {
	out := map[string]string{}
	for given := range source {
		r := find(brokerRows, given)
		if r == nil || !r.scope.registered {
			continue
		}
		names := r.spellings()
		for _, name := range slices.Backward(names) {
			text, set := source[name]
			if !set {
				continue
			}
			if synonym, v, err := acceptBroker(name, text); err == nil {
				out[names[0]] = synonym.canonicalText(v)
			}
		}
	}
	return out
}

// canonicalDefault returns a config's default in canonical form, or "" if it has none.
func (r *row) canonicalDefault() string {
	defaults := map[string]string{}
	for _, name := range r.spellings() {
		if synonym := find(brokerRows, name); !synonym.none {
			defaults[name] = synonym.def
		}
	}
	return canonical(defaults)[r.name]
}

func (r *row) canonicalText(v value) string {
	private := r.scope.access && r.freeText() && v.text != ""
	switch {
	case r.typ == TypeInt, r.typ == TypeShort, r.typ == TypeLong:
		v.text = strconv.FormatInt(v.num, 10)
		if r.means == "" { // it has no synonym in another unit
			return v.text
		}
		return r.scaled(v)
	case r.typ == TypeDouble:
		return strconv.FormatFloat(v.real, 'g', -1, 64)
	case r.typ == TypeList && r.scope.merge != nil:
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(v.list))), ",")
	case private, len(v.text) > maxShared:
		return fmt.Sprintf("%s%.4x", digestPrefix, sha256.Sum256([]byte(v.text)))
	}
	return v.text
}
