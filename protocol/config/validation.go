package config

import (
	"slices"
	"strings"
)

// The topic configs of schema validation.
const (
	ValidateKeys      = "confluent.key.schema.validation"
	ValidateValues    = "confluent.value.schema.validation"
	KeyStrategy       = "confluent.key.subject.name.strategy"
	ValueStrategy     = "confluent.value.subject.name.strategy"
	ValidationContext = "confluent.schema.validation.context.name"
	ValidationLevel   = "schema.validation.level"
	ValidationMode    = "schema.validation.mode"
)

// SubjectStrategy says in which subject the schema of a key or value must be.
type SubjectStrategy int8

// The strategies, in the order of strategyNames.
const (
	TopicNameStrategy       SubjectStrategy = iota // TOPIC-key or TOPIC-value
	RecordNameStrategy                             // the record's full name
	TopicRecordNameStrategy                        // TOPIC-RECORD
)

const strategyPackage = "io.confluent.kafka.serializers.subject."

var strategyNames = []string{"TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"}

// Validation is how a topic's records are checked against the schema registry. Index 0 is the key, 1 the value.
type Validation struct {
	Checked    [2]bool
	Strategy   [2]SubjectStrategy
	Payload    bool
	ReportOnly bool
	Context    string // "" or ":.name:"
}

// Enabled reports whether anything is checked.
func (v *Validation) Enabled() bool { return v.Checked != [2]bool{} }

func strategyOf(v value) SubjectStrategy {
	return SubjectStrategy(slices.Index(strategyNames, strings.TrimPrefix(v.text, strategyPackage)))
}

func knownStrategy(name string, v value) error {
	if strategyOf(v) >= 0 {
		return nil
	}
	return oneOf(strategyNames...)(name, v)
}

func contextOf(v value) string {
	name := strings.TrimPrefix(strings.Trim(v.text, ":"), ".")
	if name == "" || v.text == "default" {
		return ""
	}
	return ":." + name + ":"
}

func contextName(name string, v value) error {
	if len(v.text) > 255 || strings.ContainsAny(strings.Trim(v.text, ":"), ":* ") {
		return refuse(name, "Invalid value %s for configuration %s: Expected default or a context such as .staging", v.text, name)
	}
	return nil
}

// checkValidationSwitch refuses configs that look as if they turned validation on, but do not.
func checkValidationSwitch(overrides map[string]string) error {
	for _, name := range []string{ValidationLevel, ValidationMode} {
		if overrides[name] != "" && overrides[ValidateKeys] == "" && overrides[ValidateValues] == "" {
			return refuse(name, "%s has no effect by itself; remove it, or also set %s or %s", name, ValidateValues, ValidateKeys)
		}
	}
	return nil
}
