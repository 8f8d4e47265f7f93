package config

import (
	"slices"
	"strings"
)

// Source is where a value comes from, numbered as in DescribeConfigs.
type Source int8

// The sources.
const (
	SourceUnknown              Source = 0
	SourceDynamicTopic         Source = 1
	SourceDynamicBroker        Source = 2
	SourceDynamicDefaultBroker Source = 3
	SourceStaticBroker         Source = 4
	SourceDefault              Source = 5
	SourceDynamicClientMetrics Source = 7
	SourceDynamicGroup         Source = 8
)

// each calls f for every source of broker configs, by precedence.
func (l *layers) each(f func(m map[string]string, s Source)) {
	f(l.agreed, SourceStaticBroker)
	f(l.broker, SourceDynamicBroker)
	f(l.cluster, SourceDynamicDefaultBroker)
	f(l.static, SourceStaticBroker)
	f(l.identity, SourceStaticBroker)
}

// resolve returns a broker config's text and source. text is nil if it has no value.
func (l *layers) resolve(name string) (text *string, source Source) {
	l.each(func(m map[string]string, s Source) {
		if v, ok := m[name]; ok && text == nil {
			text, source = new(v), s // &v would allocate for every layer
		}
	})
	if r := find(brokerRows, name); text == nil && r != nil && !r.none {
		return &r.def, SourceDefault
	}
	return text, source
}

// byName returns all rows of some tables, sorted by name.
func byName(tables ...[]row) []row {
	all := slices.Concat(tables...)
	slices.SortFunc(all, func(a, b row) int { return strings.Compare(a.name, b.name) })
	return all
}

// topicDefault returns the default of a topic config on this broker. Synonyms rank by source first, then by unit.
func (l *layers) topicDefault(t *row) string {
	for _, s := range l.synonyms(t.name) {
		r := find(brokerRows, s.Name)
		if v, err := r.parse(*s.Value); err == nil {
			return r.scaled(v)
		}
	}
	return t.def
}

// synonymsOf returns the broker configs that are defaults of a topic config, by precedence: milliseconds
// before minutes before hours.
func synonymsOf(topicConfig string) []string {
	var found []*row
	for i := range brokerRows {
		if brokerRows[i].means == topicConfig {
			found = append(found, &brokerRows[i])
		}
	}
	slices.SortStableFunc(found, func(a, b *row) int { return int(a.scale() - b.scale()) })
	out := make([]string, len(found))
	for i, r := range found {
		out[i] = r.name
	}
	return out
}
