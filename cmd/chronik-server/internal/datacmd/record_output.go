package datacmd

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/chronik-server/recordview"
)

const (
	// unknownField stands for a field that could not be evaluated.
	unknownField = "?"
	// On a terminal, columns are aligned for this many bytes of rows at a time, and widen up to maxWidth.
	alignedBytes, maxWidth = 64 << 10, 60
)

// recordPrinter prints the records of consume. Its writer keeps the first error for Flush.
type recordPrinter struct {
	out      *bufio.Writer
	format   string
	terminal bool
	progress *term.StatusLine

	reader   *fieldReader
	decode   bool
	template []recordview.Segment
	columns  []recordview.Column
	table    streamedTable
}

func newRecordPrinter(r *command.Run) (p *recordPrinter, err error) {
	p = &recordPrinter{out: bufio.NewWriterSize(r.Out, 64<<10), format: r.Format, terminal: term.IsTerminal(r.Out),
		progress: r.Progress}
	p.table = streamedTable{out: p.out, aligned: p.terminal}
	switch line := r.CLI; {
	case line.Bool("raw") && line.Bool("decode"):
		return nil, term.Usage("--raw cannot be combined with --decode")
	case line.IsSet("template") && (line.IsSet("columns") || r.Format != "table"):
		return nil, term.Usage("--template cannot be combined with --columns or --output")
	case line.IsSet("template"):
		if p.template, err = recordview.ParseTemplate(line.String("template")); err != nil {
			return nil, term.Usage("--template: %v", err)
		}
	case line.IsSet("columns"):
		if p.columns, err = recordview.ParseColumns(strings.Join(r.Values("columns"), ",")); err != nil {
			return nil, term.Usage("--columns: %v", err)
		}
		for _, c := range p.columns {
			p.table.heading = append(p.table.heading, term.Printable(c.Name))
		}
	}
	asked := r.CLI.Bool("decode") || (!r.CLI.IsSet("decode") && r.NamesRegistry()) || p.template != nil || p.columns != nil
	p.decode = asked || (p.terminal && r.Format == "table" && !r.CLI.IsSet("decode"))
	p.reader, err = newFieldReader(r, asked)
	return p, err
}

// onlyValues reports whether only the records' values are printed.
func (p *recordPrinter) onlyValues() bool {
	return p.format == "table" && p.template == nil && p.columns == nil
}

// print writes records and flushes them before it returns, since with --group their offsets are committed next.
func (p *recordPrinter) print(records []admin.Record) (err error) {
	if p.terminal {
		p.progress.Clear()
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = p.write(&records[i])
	}
	p.table.flush()
	return cmp.Or(p.out.Flush(), err)
}

func (p *recordPrinter) write(record *admin.Record) error {
	switch {
	case !p.decode && p.format == "table":
		return p.writeValue(record.Value)
	case !p.decode:
		return p.writeDocument(record)
	}
	switch v := p.reader.view(record); {
	case p.template != nil:
		return p.writeTemplate(v)
	case p.columns != nil && p.format == "table":
		return p.writeRow(v)
	case p.columns != nil:
		return p.writeFields(v)
	default:
		return p.writeDecoded(v)
	}
}

// writeValue writes a value and a newline. Unprintable characters are escaped only on a terminal.
func (p *recordPrinter) writeValue(value []byte) error {
	if p.terminal {
		value = []byte(term.Printable(string(value)))
	}
	_, _ = p.out.Write(value)
	return p.out.WriteByte('\n')
}

func (p *recordPrinter) writeDocument(document any) error {
	if p.format == "yaml" {
		_, _ = p.out.WriteString("---\n")
		return term.WriteYAML(p.out, document)
	}
	line, err := term.AppendJSONLine(p.out.AvailableBuffer(), document)
	if err == nil {
		_, err = p.out.Write(line)
	}
	return err
}

// decodedRecord is a record with its decoded key and value. It includes the stored bytes, so that produce --json can copy them.
type decodedRecord struct {
	*admin.Record
	Decoded struct {
		Key   *recordview.Decoded `json:"key,omitempty"`
		Value *recordview.Decoded `json:"value,omitempty"`
	} `json:"decoded,omitzero"`
}

func (p *recordPrinter) writeDecoded(v *recordview.View) error {
	record := decodedRecord{Record: v.Record}
	record.Decoded.Value = v.Value()
	if p.format != "table" {
		record.Decoded.Key = v.Key()
	}
	if err := p.reader.reportIncomplete(v, nil); err != nil {
		return err
	}
	if p.format == "table" {
		return p.writeValue(v.Readable(recordview.ValuePart))
	}
	return p.writeDocument(record)
}

func (p *recordPrinter) writeTemplate(v *recordview.View) (failure error) {
	line := p.out.AvailableBuffer()
	for _, s := range p.template {
		line = append(line, s.Literal...)
		if s.Field == nil {
			continue
		}
		text, err := s.Field(v)
		if err != nil {
			text, failure = unknownField, cmp.Or(failure, err)
		} else if p.terminal {
			text = term.Printable(text)
		}
		line = append(line, text...)
	}
	err := p.reader.reportIncomplete(v, failure)
	if err == nil {
		_, err = p.out.Write(line)
	}
	return err
}

func (p *recordPrinter) writeRow(v *recordview.View) (failure error) {
	row := make([]string, len(p.columns))
	for i, c := range p.columns {
		text, err := c.Text(v)
		if err != nil {
			text, failure = unknownField, cmp.Or(failure, fmt.Errorf("column %s: %w", c.Name, err))
		}
		row[i] = term.Printable(text)
	}
	err := p.reader.reportIncomplete(v, failure)
	if err == nil {
		p.table.add(row)
	}
	return err
}

// writeFields writes the columns as a JSON or YAML object. A column that cannot be evaluated is omitted, since null would
// look like the field's value.
func (p *recordPrinter) writeFields(v *recordview.View) (failure error) {
	var fields []string
	for _, c := range p.columns {
		value, err := c.JSON(v)
		if err != nil {
			failure = cmp.Or(failure, fmt.Errorf("column %s: %w", c.Name, err))
			continue
		}
		name, _ := json.Marshal(c.Name) // a string always encodes
		fields = append(fields, string(name)+":"+string(value))
	}
	if err := p.reader.reportIncomplete(v, failure); err != nil {
		return err
	}
	return p.writeDocument(json.RawMessage("{" + strings.Join(fields, ",") + "}"))
}

// streamedTable prints rows without knowing those to come: aligned, or else separated by tabs.
type streamedTable struct {
	out     *bufio.Writer
	aligned bool
	heading []string
	widths  []int
	rows    [][]string
	size    int // of rows
}

func (t *streamedTable) add(row []string) {
	if t.widths == nil {
		t.widths = make([]int, len(row))
		t.add(t.heading)
	}
	for i, cell := range row {
		t.widths[i] = max(t.widths[i], min(utf8.RuneCountInString(cell), maxWidth))
		t.size += len(cell)
	}
	t.rows = append(t.rows, row)
	if t.size > alignedBytes {
		t.flush()
	}
}

func (t *streamedTable) flush() {
	for _, row := range t.rows {
		last := len(row) - 1
		for i, cell := range row[:last] {
			if t.aligned {
				_, _ = fmt.Fprintf(t.out, "%-*s  ", t.widths[i], cell)
			} else {
				_, _ = t.out.WriteString(cell + "\t")
			}
		}
		_, _ = t.out.WriteString(row[last] + "\n")
	}
	t.rows, t.size = nil, 0
}
