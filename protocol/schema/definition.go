package schema

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Type is a schema format. The empty Type means Avro.
type Type string

// The formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// ParseType accepts a format's name in any case.
func ParseType(s string) (Type, error) {
	return parseChoice("schema type", cmp.Or(s, string(Avro)), Avro, Protobuf, JSON)
}

func parseChoice[T ~string](what, s string, choices ...T) (T, error) {
	var names []string
	for _, c := range choices {
		if strings.EqualFold(s, string(c)) {
			return c, nil
		}
		names = append(names, string(c))
	}
	return "", fmt.Errorf("unknown %s %.60q; available: %s", what, s, strings.Join(names, ", "))
}

// Reference binds a type name, an import path or a $ref to a registered schema.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Metadata annotates a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// RuleSet has the rules that serializers run. Chronik only stores them.
type RuleSet struct {
	MigrationRules []Rule `json:"migrationRules,omitempty"`
	DomainRules    []Rule `json:"domainRules,omitempty"`
	EncodingRules  []Rule `json:"encodingRules,omitempty"`
	EnableAt       string `json:"enableAt,omitempty"`
}

// Rule is a condition or a transformation.
type Rule struct {
	Name      string            `json:"name"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind,omitempty"`
	Mode      string            `json:"mode,omitempty"`
	Type      string            `json:"type,omitempty"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// Definition is a schema as the registry's API carries it.
type Definition struct {
	Type       Type        `json:"schemaType,omitempty"`
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitempty"`
	RuleSet    *RuleSet    `json:"ruleSet,omitempty"`
}

// GUID returns the hash of d as it stands. Like Confluent's, it leaves out the type and the boundaries between
// parts, so different definitions can share one: confirm a match with Equal.
func (d Definition) GUID() GUID { return md5.Sum(d.flatten([]byte(d.Text), false)) }

// Equal reports whether two definitions are the same. Empty metadata and rules equal absent ones.
func (d Definition) Equal(o Definition) bool {
	return cmp.Or(d.Type, Avro) == cmp.Or(o.Type, Avro) && d.Text == o.Text && bytes.Equal(d.flatten(nil, true), o.flatten(nil, true))
}

// Size returns roughly the bytes of the text, references, metadata and rules.
func (d Definition) Size() int {
	if len(d.References) == 0 && d.Metadata == nil && d.RuleSet == nil {
		return len(d.Text)
	}
	return len(d.Text) + len(d.flatten(nil, true))
}

// flatten appends all but the type and the text in a fixed order.
func (d Definition) flatten(dst []byte, delimited bool) []byte {
	f := flattener{dst, delimited}
	f.length(len(d.References))
	for _, r := range d.References {
		f.strings(r.Name, r.Subject)
		f.out = binary.BigEndian.AppendUint32(f.out, uint32(r.Version))
	}
	m := cmp.Or(d.Metadata, &Metadata{})
	f.length(len(m.Tags))
	for _, path := range slices.Sorted(maps.Keys(m.Tags)) {
		f.strings(path)
		f.strings(sortedSet(m.Tags[path])...)
	}
	f.pairs(m.Properties)
	f.strings(sortedSet(m.Sensitive)...)
	set := cmp.Or(d.RuleSet, &RuleSet{})
	for _, rules := range [][]Rule{set.MigrationRules, set.DomainRules, set.EncodingRules} {
		f.length(len(rules))
		for _, r := range rules {
			f.strings(r.Name, r.Doc, r.Kind, r.Mode, r.Type)
			f.strings(sortedSet(r.Tags)...)
			f.pairs(r.Params)
			disabled := "\x00"
			if r.Disabled {
				disabled = "\x01"
			}
			f.strings(r.Expr, r.OnSuccess, r.OnFailure, disabled)
		}
	}
	f.strings(set.EnableAt)
	return f.out
}

type flattener struct {
	out       []byte
	delimited bool // lengths precede strings and lists
}

func (f *flattener) length(n int) {
	if f.delimited {
		f.out = binary.BigEndian.AppendUint64(f.out, uint64(n))
	}
}

func (f *flattener) strings(list ...string) {
	f.length(len(list))
	for _, s := range list {
		f.length(len(s))
		f.out = append(f.out, s...)
	}
}

func (f *flattener) pairs(m map[string]string) {
	f.length(len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		f.strings(key, m[key])
	}
}

func sortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// MergeMetadata returns base with the entries of over. Either may be nil, and neither is changed.
func MergeMetadata(base, over *Metadata) *Metadata {
	if base == nil || over == nil {
		return cmp.Or(over, base)
	}
	return &Metadata{mergeMaps(base.Tags, over.Tags), mergeMaps(base.Properties, over.Properties),
		sortedSet(slices.Concat(base.Sensitive, over.Sensitive))}
}

func mergeMaps[V any](base, over map[string]V) map[string]V {
	if len(base) == 0 {
		return over
	}
	merged := maps.Clone(base)
	maps.Copy(merged, over)
	return merged
}

// MergeRuleSets returns the rules of base whose names over lacks, followed by those of over. Either may be nil.
func MergeRuleSets(base, over *RuleSet) *RuleSet {
	if base == nil || over == nil {
		return cmp.Or(over, base)
	}
	return &RuleSet{mergeRules(base.MigrationRules, over.MigrationRules), mergeRules(base.DomainRules, over.DomainRules),
		mergeRules(base.EncodingRules, over.EncodingRules), cmp.Or(over.EnableAt, base.EnableAt)}
}

func mergeRules(base, over []Rule) []Rule {
	replaced := map[string]bool{}
	for _, r := range over {
		replaced[r.Name] = true
	}
	return append(slices.DeleteFunc(slices.Clone(base), func(r Rule) bool { return replaced[r.Name] }), over...)
}

// GUID identifies a definition across registries.
type GUID [16]byte

// ParseGUID reads a GUID in the form of a UUID.
func ParseGUID(s string) (GUID, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	if err != nil || len(b) != len(GUID{}) || !strings.EqualFold(GUID(b).String(), s) {
		return GUID{}, fmt.Errorf("invalid GUID %.60q; expected the form %s", s, GUID{})
	}
	return GUID(b), nil
}

func (g GUID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// MarshalText implements encoding.TextMarshaler.
func (g GUID) MarshalText() ([]byte, error) { return []byte(g.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (g *GUID) UnmarshalText(text []byte) (err error) {
	*g, err = ParseGUID(string(text))
	return err
}
