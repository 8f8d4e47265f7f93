package command

import (
	"cmp"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

// ConfigTable adds a table of topic or broker configs.
func ConfigTable(s *term.Sheet, configs []admin.Config) {
	s.Row("CONFIG", "SOURCE", "VALUE")
	for _, c := range configs {
		s.Row(c.Name, c.Source, valueText(c))
	}
}

func valueText(c admin.Config) string {
	switch {
	case c.Sensitive:
		return "(hidden)"
	case c.Value == nil:
		return ""
	}
	return *c.Value
}

// SearchOption returns --search.
func SearchOption() Option {
	return String("search", "WORDS", "explain the configs that have all these words in their name or description")
}

// ExplainConfigs adds the result of a search.
func ExplainConfigs(s *term.Sheet, configs []admin.Config) {
	if len(configs) == 0 {
		s.Line("no config matches")
	}
	for _, c := range configs {
		value := cmp.Or(valueText(c), "(not set)")
		if c.Readable != "" { // not in tables, which scripts read
			value += " (" + c.Readable + ")"
		}
		s.Line("%s = %s [%s]", c.Name, value, c.Source)
		if c.Description != "" {
			s.Line("    %s", strings.Join(strings.Fields(c.Description), " "))
		}
	}
}

// ParseConfigChange reads a change. syntax says how to give one.
func ParseConfigChange(set, remove []string, syntax string) (admin.ConfigChange, error) {
	pairs, err := ParsePairs(set)
	if err == nil && len(set)+len(remove) == 0 {
		err = term.Usage("nothing to change; specify %s", syntax)
	}
	for _, name := range remove {
		if _, both := pairs[name]; both {
			err = term.Usage("config %s is both set and deleted", name)
		}
	}
	return admin.ConfigChange{Set: pairs, Delete: remove}, err
}

// ShowChanged prints the values that now apply for the configs of a change.
func (r *Run) ShowChanged(configs []admin.Config, change admin.ConfigChange) error {
	configs = slices.DeleteFunc(configs, func(c admin.Config) bool {
		_, set := change.Set[c.Name]
		return !set && !slices.Contains(change.Delete, c.Name)
	})
	return r.Show(configs, func(s *term.Sheet) { ConfigTable(s, configs) })
}
