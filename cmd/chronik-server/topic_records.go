package main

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

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

// maxLineBytes leaves room for the largest record in base64.
const maxLineBytes = 2 * admin.MaxRecordBytes

func produceCommand() *cli.Command {
	return adminCommand("produce", "write records from standard input", "NAME", (*adminRun).produce,
		&cli.BoolFlag{Name: "json", Usage: "read JSON lines"},
		&cli.StringFlag{Name: "key", Usage: "the key of all records"},
		&cli.StringFlag{Name: "key-separator", Usage: "the text between key and value"},
		repeatedFlag("header", "add a header: KEY=VALUE"),
		&cli.Int64Flag{Name: "partition", Usage: "the partition of all records"},
		&cli.BoolFlag{Name: "repartition", Usage: "ignore the partitions of JSON records"})
}

func consumeCommand() *cli.Command {
	return adminCommand("consume", "print records", "NAME", (*adminRun).consume,
		&cli.BoolFlag{Name: "from-beginning", Usage: "start at the oldest record"},
		&cli.Int64Flag{Name: "offset", Usage: "start at this offset in each partition"},
		&cli.StringFlag{Name: "since", Usage: "start at this time"},
		&cli.BoolFlag{Name: "to-end", Usage: "stop at the present end"},
		&cli.Int64Flag{Name: "max", Usage: "stop after this many records"},
		&cli.StringFlag{Name: "filter", Usage: "only records that contain this text"},
		repeatedFlag("partition", "only these partitions"),
		&cli.StringFlag{Name: "group", Usage: "consume as a member of this group"},
		&cli.BoolFlag{Name: "uncommitted", Usage: "include open and aborted transactions"})
}

// lineFormat turns lines into records.
type lineFormat struct {
	json, repartition bool
	key, separator    []byte
	headers           []admin.Header
	partition         *int32
}

func (r *adminRun) lineFormat() (*lineFormat, error) {
	f := &lineFormat{json: r.c.Bool("json"), repartition: r.c.Bool("repartition"),
		separator: []byte(r.c.String("key-separator"))}
	partition, err := r.number("partition", 0, math.MaxInt32)
	switch {
	case err != nil:
		return nil, err
	case r.c.IsSet("key-separator") && (f.json || r.c.IsSet("key")):
		return nil, term.Usage("--key-separator cannot be combined with --json or --key")
	case r.c.IsSet("key-separator") && len(f.separator) == 0:
		return nil, term.Usage("--key-separator must not be empty")
	case f.repartition && !f.json:
		return nil, term.Usage("--repartition requires --json")
	}
	if r.c.IsSet("partition") {
		f.partition = new(int32(partition))
	}
	if r.c.IsSet("key") {
		f.key = append([]byte{}, r.c.String("key")...)
	}
	for _, header := range r.values("header") {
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

func (r *adminRun) produce() error {
	name := r.c.Args().First()
	format, err := r.lineFormat()
	if err != nil {
		return err
	}
	p, err := query(r, func(ctx context.Context) (*admin.Producer, error) { return r.client.NewProducer(ctx, name) })
	if err != nil {
		return err
	}
	defer p.Close()
	if term.IsTerminal(os.Stdin) {
		fmt.Fprintln(os.Stderr, "type one record per line; end with Ctrl-D")
	}
	// Reading standard input cannot be interrupted, so it is left behind if something else ends the command.
	done := make(chan error, 1)
	go func() {
		err := format.feed(os.Stdin, p.Write)
		done <- cmp.Or(p.Flush(r.ctx), err)
	}()
	status, tick := term.NewStatusLine(!term.IsTerminal(os.Stdin)), time.Tick(100*time.Millisecond)
	for running := true; running; {
		select {
		case <-tick:
			status.Update("%s written", term.Plural(int(p.Acknowledged()), "record"))
		case err = <-done:
			running = false
		case <-p.Failed():
			err, running = p.Flush(r.ctx), false
		case <-r.ctx.Done():
			err, running = errInterrupted, false
		}
	}
	status.Clear()
	count := term.Plural(int(p.Acknowledged()), "record")
	if err != nil && r.ctx.Err() != nil {
		err = errInterrupted
	}
	if err != nil {
		return fmt.Errorf("%w; %s acknowledged", err, count)
	}
	return r.show(struct {
		Topic   string `json:"topic"`
		Records int64  `json:"records"`
	}{name, p.Acknowledged()}, func(s *term.Sheet) { s.Line("wrote %s to topic %s", count, name) })
}

func (r *adminRun) consume() error {
	q := admin.Query{Topic: r.c.Args().First(), ToEnd: r.c.Bool("to-end"), Filter: r.c.String("filter"),
		Group: r.c.String("group"), Uncommitted: r.c.Bool("uncommitted"), Timeout: r.c.Duration("timeout")}
	if q.ToEnd {
		q.From = admin.Start()
	}
	var err1, err2, err3 error
	q.From, err1 = r.position(positionFlags{start: "from-beginning", offset: "offset", time: "since"}, &q.From)
	q.Max, err2 = r.number("max", 1, math.MaxInt64)
	q.Partitions, err3 = parsePartitions(r.values("partition")...)
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return err
	case r.c.IsSet("group") && q.Group == "":
		return term.Usage("--group must not be empty")
	case q.Group != "" && len(q.Partitions) > 0:
		return term.Usage("--partition cannot be combined with --group, which assigns the partitions itself")
	}
	if err := r.meet(); err != nil {
		return err
	}
	// A pipe may lead to the same terminal, so progress needs the records to go to a file, or to be filtered here.
	info, err := os.Stdout.Stat()
	status := term.NewStatusLine(q.ToEnd && (r.term && q.Filter != "" || err == nil && info.Mode().IsRegular()))
	defer status.Clear()
	q.Progress = func(scanned, total int64) { status.Update("%d of %d records scanned", scanned, total) }
	out := bufio.NewWriterSize(r.out, 64<<10)
	err = r.client.Consume(r.ctx, q, func(records []admin.Record) error {
		if r.term {
			status.Clear()
		}
		for i := range records {
			if err := writeRecord(out, &records[i], r.format, r.term); err != nil {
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
		err = term.WriteJSONAsYAML(out, record)
	case terminal:
		_, err = out.WriteString(term.Printable(string(record.Value)) + "\n")
	default:
		_, _ = out.Write(record.Value)
		err = out.WriteByte('\n')
	}
	return err
}
