package datacmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// maxLineBytes leaves room for the largest record in base64.
const maxLineBytes = 2 * admin.MaxRecordBytes

func produceCommand() command.Command {
	return command.Command{
		Name: "produce", Args: "NAME", Run: produce, Complete: command.TopicNames,
		Summary: "write each line of standard input as a record",
		Example: "orders --key-separator :",
		Options: []command.Option{
			command.Bool("json", "read JSON lines, as consume -o json prints them"),
			command.String("key", "KEY", "the key of all records"),
			command.String("key-separator", "TEXT", "the text that ends the key in each line"),
			command.Repeated("header", "KEY=VALUE", "add a header"),
			command.Int("partition", "P", "write all records to one partition"),
			command.Bool("repartition", "with --json: ignore the records' partitions"),
		},
	}
}

func consumeCommand() command.Command {
	return command.Command{
		Name: "consume", Args: "NAME", Run: consume, Complete: command.TopicNames,
		Summary: "print new records' values, one per line; -o json prints whole records",
		Details: command.TimeHelp,
		Example: "orders --since 10m --to-end",
		Options: []command.Option{
			command.Bool("from-beginning", "start at the oldest record"),
			command.Int("offset", "N", "start at this offset in each partition; a negative one counts back from the end"),
			command.String("since", "TIME", "start at this time"),
			command.Bool("to-end", "stop at the present end; starts at the beginning unless told otherwise"),
			command.Int("max", "N", "stop after N records"),
			command.String("filter", "TEXT", "only records that contain TEXT in their key, value or headers"),
			command.Repeated("partition", "P[,…]", "only these partitions"),
			command.String("group", "GROUP", "join a group, continue at its offsets, and commit what was printed").
				Completing(command.GroupNames),
			command.Bool("uncommitted", "include the records of open and aborted transactions"),
		},
	}
}

// lineFormat turns lines into records.
type lineFormat struct {
	json, repartition bool
	key, separator    []byte
	headers           []admin.Header
	partition         *int32
}

func newLineFormat(r *command.Run) (*lineFormat, error) {
	f := &lineFormat{json: r.CLI.Bool("json"), repartition: r.CLI.Bool("repartition"),
		separator: []byte(r.CLI.String("key-separator"))}
	partition, err := r.Number("partition", 0, math.MaxInt32)
	switch {
	case err != nil:
		return nil, err
	case r.CLI.IsSet("key-separator") && (f.json || r.CLI.IsSet("key")):
		return nil, term.Usage("--key-separator cannot be combined with --json or --key")
	case r.CLI.IsSet("key-separator") && len(f.separator) == 0:
		return nil, term.Usage("--key-separator must not be empty")
	case f.repartition && !f.json:
		return nil, term.Usage("--repartition requires --json")
	}
	if r.CLI.IsSet("partition") {
		f.partition = new(int32(partition))
	}
	if r.CLI.IsSet("key") {
		f.key = append([]byte{}, r.CLI.String("key")...)
	}
	for _, header := range r.Values("header") {
		key, value, ok := strings.Cut(header, "=")
		if !ok {
			return nil, term.Usage("invalid --header %q; use KEY=VALUE", header)
		}
		f.headers = append(f.headers, admin.Header{Key: []byte(key), Value: append([]byte{}, value...)})
	}
	return f, nil
}

func (f *lineFormat) parse(line []byte) (record admin.Record, err error) {
	switch {
	case f.json:
		record, err = admin.ParseRecord(line)
	case len(f.separator) > 0:
		var ok bool
		if record.Key, record.Value, ok = bytes.Cut(bytes.Clone(line), f.separator); !ok {
			err = fmt.Errorf("the key separator %q is missing", f.separator)
		}
	default:
		record.Value = append([]byte{}, line...)
	}
	if f.key != nil {
		record.Key = f.key
	}
	if f.partition != nil || f.repartition {
		record.Partition = f.partition
	}
	record.Headers = append(record.Headers, f.headers...)
	return record, err
}

// readLine returns the next line without its line feed, or io.EOF. A carriage return is data.
func readLine(in *bufio.Reader, line []byte, limit int) ([]byte, error) {
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, bytes.TrimSuffix(part, []byte("\n"))...)
		switch {
		case len(line) > limit:
			return nil, fmt.Errorf("longer than %s", term.SizeText(int64(limit)))
		case err == io.EOF && len(line) > 0:
			return line, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return line, err
		}
	}
}

// feed passes the records of in to write, until the first error.
func (f *lineFormat) feed(in io.Reader, write func(admin.Record) error) error {
	reader := bufio.NewReaderSize(in, 64<<10)
	var line []byte
	for number := 1; ; number++ {
		var record admin.Record
		var err error
		if line, err = readLine(reader, line[:0], maxLineBytes); err == io.EOF {
			return nil
		}
		if err == nil && f.json && len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if err == nil {
			record, err = f.parse(line)
		}
		if err == nil {
			err = write(record)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
}

func produce(r *command.Run) error {
	name := r.CLI.Args().First()
	format, err := newLineFormat(r)
	if err != nil {
		return err
	}
	p, err := command.Query(r, func(ctx context.Context) (*admin.Producer, error) {
		return r.Client.NewProducer(ctx, name, r.TimeoutOr(admin.DeliveryTimeout))
	})
	if err != nil {
		return err
	}
	defer p.Close()
	if term.IsTerminal(os.Stdin) {
		r.Note("type one record per line; end with Ctrl-D")
	}
	// Reading standard input cannot be interrupted, so it is left behind if something else ends the command.
	done := make(chan error, 1)
	go func() {
		err := format.feed(os.Stdin, p.Write)
		done <- cmp.Or(p.Flush(r.Ctx), err)
	}()
	var tick <-chan time.Time
	if !term.IsTerminal(os.Stdin) {
		tick = time.Tick(100 * time.Millisecond)
	}
	for running := true; running; {
		select {
		case <-tick:
			r.Progress.Update("%s written", term.Plural(int(p.Acknowledged()), "record"))
		case err = <-done:
			running = false
		case <-p.Failed():
			err, running = p.Flush(r.Ctx), false
		case <-r.Ctx.Done():
			err, running = command.ErrInterrupted, false
		}
	}
	count := term.Plural(int(p.Acknowledged()), "record")
	if err != nil && r.Ctx.Err() != nil {
		err = command.ErrInterrupted
	}
	if err != nil {
		return fmt.Errorf("%w; %s acknowledged", err, count)
	}
	return r.Show(struct {
		Topic   string `json:"topic"`
		Records int64  `json:"records"`
	}{name, p.Acknowledged()}, func(s *term.Sheet) { s.Line("wrote %s to topic %s", count, name) })
}

func consume(r *command.Run) error {
	q := admin.Query{Topic: r.CLI.Args().First(), ToEnd: r.CLI.Bool("to-end"), Filter: r.CLI.String("filter"),
		Group: r.CLI.String("group"), Uncommitted: r.CLI.Bool("uncommitted"), Timeout: r.Timeout}
	if q.ToEnd {
		q.From = admin.Start()
	}
	var err1, err2, err3 error
	q.From, err1 = r.Position(command.PositionFlags{Start: "from-beginning", Offset: "offset", Time: "since"}, &q.From)
	q.Max, err2 = r.Number("max", 1, math.MaxInt64)
	q.Partitions, err3 = command.ParsePartitions(r.Values("partition")...)
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return err
	case r.CLI.IsSet("group") && q.Group == "":
		return term.Usage("--group must not be empty")
	case q.Group != "" && len(q.Partitions) > 0:
		return term.Usage("--partition cannot be combined with --group, which assigns the partitions itself")
	}
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	// A pipe may lead to the same terminal, so progress needs the records to go to a file, or to be filtered here.
	info, err := os.Stdout.Stat()
	terminal := term.IsTerminal(r.Out)
	if q.ToEnd && (terminal && q.Filter != "" || err == nil && info.Mode().IsRegular()) {
		q.Progress = func(scanned, total int64) { r.Progress.Update("%d of %d records scanned", scanned, total) }
	}
	out := bufio.NewWriterSize(r.Out, 64<<10)
	err = r.Client.Consume(r.Ctx, q, func(records []admin.Record) error {
		if terminal {
			r.Progress.Clear()
		}
		for i := range records {
			if err := writeRecord(out, &records[i], r.Format, terminal); err != nil {
				return err
			}
		}
		return out.Flush()
	})
	if errors.Is(err, context.Canceled) && !q.ToEnd && q.Max == 0 { // the only way to end it
		return nil
	}
	return err
}

// writeRecord prints a record. Its value is written unchanged only if that does not go to a terminal.
func writeRecord(out *bufio.Writer, record *admin.Record, format string, terminal bool) (err error) {
	switch {
	case format == "json":
		var line []byte
		if line, err = term.AppendJSONLine(out.AvailableBuffer(), record); err == nil {
			_, err = out.Write(line)
		}
	case format == "yaml":
		_, _ = out.WriteString("---\n") // the writer keeps its error
		err = term.WriteYAML(out, record)
	case terminal:
		_, err = out.WriteString(term.Printable(string(record.Value)) + "\n")
	default:
		_, _ = out.Write(record.Value)
		err = out.WriteByte('\n')
	}
	return err
}
