package config

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Described is one config in a DescribeConfigs response.
type Described struct {
	Name      string
	Value     *string // nil: no value, or a secret
	Source    Source
	ReadOnly  bool
	Sensitive bool
	Type      Type
	Doc       string
	Synonyms  []Synonym
}

// Synonym is one of the sources of a config's value. The first synonym in a list has the highest
// precedence.
type Synonym struct {
	Name   string
	Value  *string
	Source Source
}

// synonyms returns the values of the broker configs that are defaults of a topic config, by precedence.
func (l *layers) synonyms(topicConfig string) []Synonym { return l.values(synonymsOf(topicConfig)) }

// values returns the values of some broker configs: by source, and within a source in the order of names.
func (l *layers) values(names []string) (out []Synonym) {
	l.each(func(m map[string]string, s Source) {
		for _, n := range names {
			if v, ok := m[n]; ok {
				out = append(out, Synonym{n, new(v), s})
			}
		}
	})
	for _, n := range names {
		if r := find(brokerRows, n); r != nil && !r.none {
			out = append(out, Synonym{n, &r.def, SourceDefault})
		}
	}
	return out
}

// shown returns the values that DescribeConfigs reports. Like Apache Kafka, it omits those before the
// first value of the config named first, and all if that one has none. So a value of log.retention.hours
// alone is not reported for retention.ms.
func shown(all []Synonym, first string) []Synonym {
	at := slices.IndexFunc(all, func(s Synonym) bool { return s.Name == first })
	if at < 0 {
		return nil
	}
	return all[at:]
}

// DescribeTopic returns all configs of a topic with the given overrides on this broker, sorted by name.
func DescribeTopic(overrides map[string]string, b *Broker) []Described {
	return describeTopic(overrides, b, func(all []Synonym, names []string) []Synonym {
		if len(names) == 0 {
			return nil
		}
		return shown(all, names[0])
	})
}

// DescribeNewTopic is like DescribeTopic, but for the response to CreateTopics, which reports all
// sources.
func DescribeNewTopic(overrides map[string]string, b *Broker) []Described {
	return describeTopic(overrides, b, func(all []Synonym, _ []string) []Synonym { return all })
}

func describeTopic(overrides map[string]string, b *Broker, choose func([]Synonym, []string) []Synonym) []Described {
	out := make([]Described, 0, len(topicRows))
	for i := range topicRows {
		r := &topicRows[i]
		names := synonymsOf(r.name)
		d := Described{Name: r.name, Source: SourceDefault, Type: r.typ, Doc: r.description(), Synonyms: choose(b.from.values(names), names)}
		text := b.from.topicDefault(r)
		if len(d.Synonyms) > 0 {
			d.Source = d.Synonyms[0].Source
		}
		if own, ok := overrides[r.name]; ok {
			if v, err := r.parse(own); err == nil { // tools expect "compact, delete" without the blank
				own = v.text
			}
			text, d.Source = own, SourceDynamicTopic
			d.Synonyms = append([]Synonym{{r.name, &own, SourceDynamicTopic}}, d.Synonyms...)
		}
		if r.name == "message.timestamp.type" && DelayOf(overrides) > 0 {
			text = "LogAppendTime"
		}
		if r.name == "retention.ms" && DelayOf(overrides) > 0 {
			t, _ := EffectiveTopic(overrides, b) // it skips invalid configs
			text = strconv.FormatInt(t.RetentionMs, 10)
		}
		d.Value = &text
		out = append(out, d)
	}
	for _, r := range slices.Concat(ownTopicRows, retiredTopicRows) {
		if own, ok := overrides[r.name]; ok {
			out = append(out, Described{Name: r.name, Value: &own, Source: SourceDynamicTopic, Type: r.typ,
				Doc: r.description(), Synonyms: []Synonym{{r.name, &own, SourceDynamicTopic}}})
			slices.SortFunc(out, func(a, b Described) int { return strings.Compare(a.Name, b.Name) })
		}
	}
	return out
}

// DescribeBroker returns the configs that are in force on a broker, sorted by name. Where the cluster overrides the
// broker's own value, that follows in the synonyms.
func DescribeBroker(b *Broker) []Described {
	agreed := b.from.agreed
	b = new(*b)
	b.from.agreed = nil
	rows := byName(brokerRows, b.from.listenerConfigRows())
	out := make([]Described, 0, len(rows))
	for i := range rows {
		r := &rows[i]
		d := Described{Name: r.name, Source: SourceDefault, Type: r.typ, Doc: r.description(), ReadOnly: r.update == readOnly || isIdentity(r),
			Sensitive: r.typ == TypePassword}
		chain := []string{r.name}
		if r.means != "" {
			if r.scale() > 1 || strings.HasSuffix(r.name, ".ms") {
				chain = synonymsOf(r.means)
			}
		}
		if d.Synonyms = shown(b.from.values(chain), r.name); len(d.Synonyms) > 0 {
			d.Source = d.Synonyms[0].Source
		}
		d.Value, _ = b.from.resolve(r.name)
		b.hideProvided(&d)
		if text, overridden := r.inForce(agreed); overridden {
			d.override(text)
		}
		if d.Sensitive {
			d.Value = nil
			for i := range d.Synonyms {
				d.Synonyms[i].Value = nil
			}
		}
		out = append(out, d)
	}
	return out
}

// inForce returns the cluster's value of a config in that config's unit, if it overrides the broker's. It rounds up, so
// that a copy of a retention never deletes more than the original.
func (r *row) inForce(agreed map[string]string) (text string, overridden bool) {
	text, overridden = agreed[r.spellings()[0]]
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms <= 0 || r.scale() == 1 || r.means == "" {
		return text, overridden
	}
	return strconv.FormatInt(min((ms-1)/r.scale()+1, math.MaxInt32), 10), true
}

// override puts the cluster's value before the broker's own. A dynamic config of the broker keeps its source, by which
// kafka-configs.sh lists and deletes it.
func (d *Described) override(text string) {
	own := "This node does not set it."
	switch {
	case d.Sensitive:
		own = "This node's own value is hidden."
	case d.Source != SourceDefault:
		own = "This node's own value is " + *d.Value + "."
	}
	d.Doc = strings.TrimSpace(d.Doc + " The cluster's value is in force. " + own)
	// An agreed value is a registered number or keyword. Any other is derived from the broker's own, and stays hidden.
	d.Value, d.Sensitive = &text, d.Sensitive && !IsAgreed(d.Name)
	d.Synonyms = slices.Insert(d.Synonyms, 0, Synonym{d.Name, &text, SourceStaticBroker})
	if d.Source != SourceDynamicBroker {
		d.Source = SourceStaticBroker
	}
}

// DescribeClusterDefault returns the dynamic configs that apply to all brokers. Like Kafka, it lists only
// those that are set.
func DescribeClusterDefault(configs map[string]string) []Described {
	var out []Described
	for _, name := range sortedKeys(configs) {
		r := findBroker(name)
		if r == nil {
			continue
		}
		v := new(configs[name])
		if r.typ == TypePassword {
			v = nil
		}
		out = append(out, Described{Name: name, Value: v, Source: SourceDynamicDefaultBroker, Type: r.typ,
			Doc: r.description(), Sensitive: v == nil, Synonyms: []Synonym{{name, v, SourceDynamicDefaultBroker}}})
	}
	return out
}

// Unlisted returns the names and descriptions of Chronik's own topic configs, which DescribeTopic omits unless they are set.
func Unlisted() map[string]string {
	out := map[string]string{}
	for _, r := range ownTopicRows {
		out[r.name] = r.description()
	}
	return out
}
