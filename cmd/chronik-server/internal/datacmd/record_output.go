package datacmd

import (
	"bufio"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// recordPrinter prints the records of consume.
type recordPrinter struct {
	out      *bufio.Writer
	format   string
	terminal bool
	progress *term.StatusLine
}

func newRecordPrinter(r *command.Run) *recordPrinter {
	return &recordPrinter{out: bufio.NewWriterSize(r.Out, 64<<10), format: r.Format, terminal: term.IsTerminal(r.Out),
		progress: r.Progress}
}

// print returns once the records are written, since a group then commits them.
func (p *recordPrinter) print(records []admin.Record) error {
	if p.terminal {
		p.progress.Clear()
	}
	for i := range records {
		if err := p.write(&records[i]); err != nil {
			return err
		}
	}
	return p.out.Flush()
}

// write prints a record. Its value is written unchanged only if that does not go to a terminal.
func (p *recordPrinter) write(record *admin.Record) (err error) {
	switch {
	case p.format == "json":
		var line []byte
		if line, err = term.AppendJSONLine(p.out.AvailableBuffer(), record); err == nil {
			_, err = p.out.Write(line)
		}
	case p.format == "yaml":
		_, _ = p.out.WriteString("---\n") // the writer keeps its error
		err = term.WriteYAML(p.out, record)
	case p.terminal:
		_, err = p.out.WriteString(term.Printable(string(record.Value)) + "\n")
	default:
		_, _ = p.out.Write(record.Value)
		err = p.out.WriteByte('\n')
	}
	return err
}
