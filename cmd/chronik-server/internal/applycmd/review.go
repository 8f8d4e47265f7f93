package applycmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"strings"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/protocol/schema"
)

// writeForReview writes a file as YAML for people: values have units, and schemas are blocks of text. It changes f.
func writeForReview(w io.Writer, f *file) error {
	addUnits(f.Configs)
	for _, t := range f.Topics {
		addUnits(t.Configs)
	}
	for _, g := range f.GroupConfigs {
		addUnits(g.Configs)
	}
	var compact, readable bytes.Buffer
	if err := term.WriteYAML(&compact, f); err != nil {
		return err
	}
	room := maxFileSize - compact.Len()
	for _, s := range f.Schemas {
		for i := 0; i < len(s.Versions) && room > 0; i++ {
			text := indented(s.Versions[i].Schema)
			room -= len(text) - len(s.Versions[i].Schema)
			s.Versions[i].Schema = text
		}
	}
	if err := term.WriteYAMLWithBlocks(&readable, f, "schema"); err != nil {
		return err
	}
	const end = "...\n"
	out := &readable
	if readable.Len()+len(end) > maxFileSize { // apply would refuse it
		out = &compact
	}
	out.WriteString(end)
	_, err := out.WriteTo(w)
	return err
}

func addUnits(configs values) {
	for name, v := range configs {
		configs[name] = value{text: cmp.Or(config.Readable(name, v.text), v.text)}
	}
}

// indented lays out a schema that is one line of JSON, unless that would bring it near the registry's limit.
func indented(text string) string {
	const limit = schema.MaxSize / 2
	var out bytes.Buffer
	if strings.Contains(text, "\n") || len(text) > limit || json.Indent(&out, []byte(text), "", "  ") != nil {
		return text
	}
	if out.Len() > limit || !bytes.Contains(out.Bytes(), []byte("\n")) {
		return text
	}
	return out.String() + "\n"
}
