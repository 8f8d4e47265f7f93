package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"chronik/protocol"
)

// ClientMetrics is a subscription to metrics of certain clients (KIP-714).
type ClientMetrics struct {
	Metrics  []string // prefixes of metric names, or EveryMetric
	Interval time.Duration
	match    []clientPattern
}

// EveryMetric is the prefix that stands for all metrics.
const EveryMetric = "*"

// DefaultPushInterval is how often clients without a matching subscription ask for one.
const DefaultPushInterval = 5 * time.Minute

// The client properties that match can refer to.
const (
	ClientInstanceID      = "client_instance_id"
	ClientID              = "client_id"
	ClientSoftwareName    = "client_software_name"
	ClientSoftwareVersion = "client_software_version"
	ClientSourceAddress   = "client_source_address"
	ClientSourcePort      = "client_source_port"
)

var clientTexts = []string{ClientInstanceID, ClientID, ClientSoftwareName, ClientSoftwareVersion, ClientSourceAddress, ClientSourcePort}

// clientPattern is a condition on one property of a client. A client has to meet all patterns of a
// subscription.
type clientPattern struct {
	text  string
	whole *regexp.Regexp
}

// clientMetricRows are the configs of a client metrics subscription, by name.
var clientMetricRows = []row{
	{name: "interval.ms", typ: TypeInt, def: "300000", doc: "Interval at which clients push their metrics."},
	{name: "match", typ: TypeList, doc: "Selects clients by a list of PROPERTY=REGEX that must all match; empty: all clients. Properties: " + strings.Join(clientTexts, ", ") + "."},
	{name: "metrics", typ: TypeList, doc: "Prefixes of the requested metric names; * requests all."},
}

// RequestError reports a request that is invalid beyond the value of one config. Its error code is
// INVALID_REQUEST.
type RequestError struct{ Text string }

func (e *RequestError) Error() string { return e.Text }

// AlterClientMetrics returns a copy of a subscription's configs with one incremental operation applied.
// As in Apache Kafka, nothing can be appended to its lists. The result still has to pass
// ValidateClientMetrics.
func AlterClientMetrics(configs map[string]string, name string, op int8, text string) (map[string]string, error) {
	return alter(configs, &row{name: name, typ: TypeString}, configs[name], op, text)
}

// ValidateClientMetrics checks the configs of a subscription.
func ValidateClientMetrics(configs map[string]string) error {
	for _, name := range sortedKeys(configs) {
		if find(clientMetricRows, name) == nil {
			return &RequestError{"Unknown client metrics configuration: " + name}
		}
	}
	if err := sized(configs); err != nil {
		return err
	}
	_, err := ParseClientMetrics(configs)
	return err
}

// ParseClientMetrics parses the configs of a subscription. It ignores unknown ones.
func ParseClientMetrics(configs map[string]string) (*ClientMetrics, error) {
	s := &ClientMetrics{Interval: DefaultPushInterval}
	for _, name := range sortedKeys(configs) {
		r := find(clientMetricRows, name)
		if r == nil {
			continue
		}
		v, err := r.parse(configs[name])
		if err != nil {
			return nil, err
		}
		if slices.Contains(v.list, "") {
			return nil, refuse(name, "Configuration '%s' values must not be empty.", name)
		}
		switch name {
		case "interval.ms":
			if v.num < 100 || v.num > 3_600_000 {
				return nil, &RequestError{fmt.Sprintf("Invalid value %d for interval.ms, interval must be between 100 and 3600000 (1 hour)", v.num)}
			}
			s.Interval = time.Duration(v.num) * ms
		case "metrics":
			s.Metrics = v.list
		case "match":
			if s.match, err = parsePatterns(v.list); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// parsePatterns parses a list of TEXT=EXPRESSION. If two are for the same property, the last one counts,
// as in Apache Kafka.
func parsePatterns(list []string) (out []clientPattern, err error) {
	for _, p := range list {
		illegal := refuse("match", "Illegal client matching pattern: %s", p)
		text, expression, _ := strings.Cut(p, "=")
		text, expression = strings.TrimSpace(text), strings.TrimSpace(expression)
		if !slices.Contains(clientTexts, text) || expression == "" || strings.Contains(expression, "=") {
			return nil, illegal
		}
		whole, err := protocol.Pattern(expression)
		if err != nil {
			return nil, illegal
		}
		out = slices.DeleteFunc(out, func(have clientPattern) bool { return have.text == text })
		out = append(out, clientPattern{text, whole})
	}
	return out, nil
}

// Matches reports whether the subscription applies to a client. text returns the client's value of a
// property.
func (s *ClientMetrics) Matches(text func(name string) string) bool {
	for i := range s.match {
		if !s.match[i].whole.MatchString(text(s.match[i].text)) {
			return false
		}
	}
	return true
}

// DescribeClientMetrics returns all configs of a subscription, sorted by name.
func DescribeClientMetrics(own map[string]string) []Described {
	out := make([]Described, 0, len(clientMetricRows))
	for i := range clientMetricRows {
		r := &clientMetricRows[i]
		d := Described{Name: r.name, Source: SourceDefault, Type: r.typ, Doc: r.doc, Value: &r.def}
		if v, ok := own[r.name]; ok {
			d.Value, d.Source = &v, SourceDynamicClientMetrics
			d.Synonyms = []Synonym{{r.name, &v, SourceDynamicClientMetrics}}
		}
		out = append(out, d)
	}
	return out
}
