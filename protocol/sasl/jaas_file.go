package sasl

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ParseJAASFile returns the login modules of each section: NAME { MODULE; ... };
// Its errors report line numbers and never quote the text, which contains passwords.
func ParseJAASFile(text string) (map[string][]*LoginModule, error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	source := jaasSource{text: text, file: true}
	tokens, err := source.tokenize()
	if err != nil {
		return nil, err
	}
	sections := map[string][]*LoginModule{}
	for len(tokens) > 0 {
		name := tokens[0]
		end := slices.IndexFunc(tokens, func(t token) bool { return t.symbol == '}' })
		incomplete := end < 2 || end+1 == len(tokens)
		if incomplete || !name.isValue() || tokens[1].symbol != '{' || tokens[end+1].symbol != ';' {
			return nil, fmt.Errorf("expected NAME { ... }; at %s", source.position(name.at))
		}
		if _, seen := sections[name.text]; seen {
			return nil, fmt.Errorf("the section at %s is defined twice; merge both", source.position(name.at))
		}
		var modules []*LoginModule
		for body := tokens[2:end]; len(body) > 0; {
			m, rest, err := source.module(body)
			if err != nil {
				return nil, fmt.Errorf("login module at %s: %w", source.position(body[0].at), err)
			}
			modules, body = append(modules, m), rest
		}
		sections[name.text], tokens = modules, tokens[end+2:]
	}
	return sections, nil
}

// Config returns the module as a value of sasl.jaas.config.
func (m *LoginModule) Config() string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	out := fmt.Appendf(nil, `"%s" required`, escape(m.Package+m.Class))
	for _, key := range slices.Sorted(maps.Keys(m.Options)) {
		out = fmt.Appendf(out, ` "%s"="%s"`, escape(key), escape(m.Options[key]))
	}
	return string(out) + ";"
}
