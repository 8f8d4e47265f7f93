package metric

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Page collects samples in the text format, and writes them grouped by family with HELP and TYPE. The metrics
// library does not know help texts, and does not group what metrics writers produce. The zero value is empty.
type Page struct {
	samples map[string]*bytes.Buffer // by family
	types   map[string]Type          // from TYPE lines, for families outside the catalog
	partial []byte                   // an incomplete line
}

// Write adds lines. It never fails.
func (p *Page) Write(b []byte) (int, error) {
	if p.samples == nil {
		p.samples, p.types = map[string]*bytes.Buffer{}, map[string]Type{}
	}
	for line := range bytes.Lines(b) {
		p.partial = append(p.partial, line...)
		if line[len(line)-1] == '\n' {
			p.add(p.partial)
			p.partial = p.partial[:0]
		}
	}
	return len(b), nil
}

func (p *Page) add(line []byte) {
	if line[0] == '#' {
		if f := strings.Fields(string(line)); len(f) == 4 && f[1] == "TYPE" {
			p.types[f[2]] = Type(f[3])
		}
		return
	}
	end := bytes.IndexAny(line, "{ ")
	if end <= 0 {
		return
	}
	family := p.familyOf(string(line[:end]))
	if p.samples[family] == nil {
		p.samples[family] = &bytes.Buffer{}
	}
	p.samples[family].Write(line)
}

// familyOf removes the suffix from the name of a histogram's or summary's sample.
func (p *Page) familyOf(name string) string {
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		if base, ok := strings.CutSuffix(name, suffix); ok {
			if t := p.typeOf(base); t == Histogram || t == summary {
				return base
			}
		}
	}
	return name
}

func (p *Page) typeOf(family string) Type {
	if f, ok := byName[family]; ok {
		return f.Type
	}
	if t, ok := p.types[family]; ok {
		return t
	}
	return untyped
}

func help(family string) string {
	if f, ok := byName[family]; ok {
		return f.Help
	}
	for _, source := range [][2]string{
		{"go_", "Go runtime statistic"}, {"process_", "Process statistic"}, {"kafka_client_", "Pushed by a client"},
	} {
		if rest, ok := strings.CutPrefix(family, source[0]); ok {
			return source[1] + ": " + strings.ReplaceAll(rest, "_", " ") + "."
		}
	}
	return "Undocumented."
}

// WriteTo writes the families, sorted by name.
func (p *Page) WriteTo(w io.Writer) (int64, error) {
	var total int64
	for _, family := range slices.Sorted(maps.Keys(p.samples)) {
		n, err := fmt.Fprintf(w, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", family, help(family), p.typeOf(family))
		total += int64(n)
		if err != nil {
			return total, err
		}
		n, err = w.Write(p.samples[family].Bytes())
		total += int64(n)
		if err != nil {
			return total, err
		}
	}
	return total, nil
}
