package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const maxConfig = 64 << 10

// settings returns the configs or modes that apply to a scope, its own first.
func (s *state) settings(of kind, scope string) (rows []*row) {
	for _, name := range slices.Compact([]string{scope, contextOf(scope), ""}) {
		if r := s.rows[key{kind: of, name: name}]; r != nil {
			rows = append(rows, r)
		}
	}
	return rows
}

// inherit fills the empty fields of a config from a row, which may be nil.
func inherit(c schemaapi.Config, from *row) schemaapi.Config {
	var base schemaapi.Config
	if from != nil {
		_ = json.Unmarshal([]byte(from.text), &base) // checked by decodeRow
	}
	return schemaapi.Config{Level: cmp.Or(c.Level, base.Level), Policy: cmp.Or(c.Policy, base.Policy),
		Group: cmp.Or(c.Group, base.Group), Normalize: cmp.Or(c.Normalize, base.Normalize),
		DefaultMetadata:  cmp.Or(c.DefaultMetadata, base.DefaultMetadata),
		OverrideMetadata: cmp.Or(c.OverrideMetadata, base.OverrideMetadata),
		DefaultRuleSet:   cmp.Or(c.DefaultRuleSet, base.DefaultRuleSet),
		OverrideRuleSet:  cmp.Or(c.OverrideRuleSet, base.OverrideRuleSet)}
}

// config returns the effective config of a scope.
func (s *state) config(scope string) (c schemaapi.Config) {
	for _, r := range s.settings(kindConfig, scope) {
		c = inherit(c, r)
	}
	c.Level = cmp.Or(c.Level, schema.Backward)
	return c
}

// mode returns the effective mode of a scope.
func (s *state) mode(scope string) schemaapi.Mode {
	mode := schemaapi.ReadWrite
	for _, r := range slices.Backward(s.settings(kindMode, scope)) {
		if mode != schemaapi.ReadOnlyOverride {
			mode = schemaapi.Mode(r.text)
		}
	}
	return mode
}

func (x *execution) checkWritable() error {
	if mode := x.state.mode(x.subject); mode == schemaapi.ReadOnly || mode == schemaapi.ReadOnlyOverride {
		return x.wrongMode(mode, schemaapi.ReadWrite)
	}
	return nil
}

func (r *request) wrongMode(have, want schemaapi.Mode) error {
	return schemaapi.Errorf(schemaapi.NotPermitted, "%s is in mode %s; this request needs mode %s", r.scopeName(), have, want)
}

func (r *request) scopeName() string {
	switch {
	case r.namesSubject():
		return fmt.Sprintf("subject %q", r.subject)
	case r.context != "":
		return "context " + contextName(r.context)
	}
	return "the registry"
}

// lacksOwn reports whether the request names a scope that has no config or mode of its own.
func (x *execution) lacksOwn(setting kind) bool {
	return x.subject != "" && strings.Contains(x.pattern, "{scope}") && x.state.rows[key{kind: setting, name: x.subject}] == nil
}

func getConfig(x *execution) (c schemaapi.Config, err error) {
	c = x.state.config(x.subject)
	if x.flag("defaultToGlobal") {
		return c, nil
	}
	if x.lacksOwn(kindConfig) {
		return c, schemaapi.Errorf(schemaapi.ConfigNotFound, "%s has no config of its own", x.scopeName())
	}
	return inherit(schemaapi.Config{Level: c.Level}, x.state.rows[key{kind: kindConfig, name: x.subject}]), nil
}

func putConfig(x *execution) (c schemaapi.Config, err error) {
	if err := cmp.Or(x.decode(&c), x.checkWritable()); err != nil {
		return c, err
	}
	if c.Alias != "" || c.ValidateFields {
		return c, schemaapi.Errorf(schemaapi.NotPermitted, "the configs alias and validateFields are not supported")
	}
	if level := cmp.Or(c.Compatibility, c.Level); level != "" {
		c.Level, err = schema.ParseLevel(string(level))
	}
	if err == nil && c.Policy != "" {
		c.Policy, err = schema.ParsePolicy(string(c.Policy))
	}
	if err != nil {
		return c, schemaapi.Errorf(schemaapi.InvalidLevel, "%.300s", err)
	}
	if c == (schemaapi.Config{}) {
		return c, schemaapi.Errorf(schemaapi.InvalidLevel, `the request sets no config; send one such as {"compatibility":"FULL"}`)
	}
	k := key{kind: kindConfig, name: x.subject}
	text := string(must.JSON(inherit(c, x.state.rows[k])))
	if len(text) > maxConfig {
		return c, schemaapi.Errorf(schemaapi.TooLarge, "the config exceeds %d KiB", maxConfig>>10)
	}
	x.put(&row{key: k, text: text})
	x.detail = string(must.JSON(schemaapi.Config{Level: c.Level, Policy: c.Policy, Normalize: c.Normalize}))
	c.Compatibility, c.Level = c.Level, ""
	return c, nil
}

func deleteConfig(x *execution) (schemaapi.Config, error) {
	old := x.state.config(x.subject)
	if x.lacksOwn(kindConfig) {
		return old, x.subjectNotFound()
	}
	x.set(key{kind: kindConfig, name: x.subject}, nil)
	return old, x.checkWritable()
}

func getMode(x *execution) (m schemaapi.ModeSetting, err error) {
	if x.lacksOwn(kindMode) && !x.flag("defaultToGlobal") {
		return m, schemaapi.Errorf(schemaapi.ModeNotFound, "%s has no mode of its own", x.scopeName())
	}
	return schemaapi.ModeSetting{Mode: x.state.mode(x.subject)}, nil
}

func putMode(x *execution) (m schemaapi.ModeSetting, err error) {
	if err := x.decode(&m); err != nil {
		return m, err
	}
	m.Mode = schemaapi.Mode(strings.ToUpper(string(m.Mode)))
	switch m.Mode {
	case schemaapi.ReadWrite, schemaapi.ReadOnly, schemaapi.ReadOnlyOverride:
	case schemaapi.Import:
		if !x.flag("force") && x.state.mode(x.subject) != schemaapi.Import && x.hasSchemas() {
			return m, schemaapi.Errorf(schemaapi.NotPermitted, "%s already has schemas; add force=true to import", x.scopeName())
		}
	default:
		return m, schemaapi.Errorf(schemaapi.InvalidMode,
			"invalid mode %.40q; use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT", m.Mode)
	}
	x.put(&row{key: key{kind: kindMode, name: x.subject}, text: string(m.Mode)})
	x.detail = "mode=" + string(m.Mode)
	return m, nil
}

func (x *execution) hasSchemas() bool {
	if x.namesSubject() {
		return latest(x.state.versions[x.subject], false) != nil
	}
	for subject, versions := range x.state.versions {
		if strings.HasPrefix(subject, x.context) && latest(versions, false) != nil {
			return true
		}
	}
	return false
}

func deleteMode(x *execution) (schemaapi.ModeSetting, error) {
	old := schemaapi.ModeSetting{Mode: x.state.mode(x.subject)}
	if x.lacksOwn(kindMode) {
		return old, x.subjectNotFound()
	}
	x.set(key{kind: kindMode, name: x.subject}, nil)
	return old, nil
}
