package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func produceCommand() command.Command {
	return command.Command{
		Name: "produce", Args: "NAME", Run: produce, IfCutOff: admin.IgnorePeers, Complete: command.TopicNames,
		Spellings: produceSpellings,
		Summary:   "write each line of standard input as a record",
		Example:   "orders --key-separator :",
		Options: append([]command.Option{
			command.Bool("json", "read JSON lines, as consume -o json and kcat -J print them"),
			command.String("key", "KEY", "the key of all records"),
			command.String("key-separator", "TEXT", "the text that ends the key in each line"),
			command.Repeated("header", "KEY=VALUE", "add a header"),
			command.Int("partition", "P", "write all records to one partition"),
			command.Bool("repartition", "with --json: ignore the records' partitions"),
			command.Bool("schema", "encode JSON values by the latest schema of the subject NAME-value"),
			command.String("value-schema", "SUBJECT[@N]", "encode JSON values by this subject's latest schema, or its version N"),
			command.String("key-schema", "SUBJECT[@N]", "the same for keys"),
			command.String("value-message", "NAME", "the Protobuf message of values; by default the first"),
			command.String("key-message", "NAME", "the same for keys"),
			command.SchemaContextOption(),
		}, command.RegistryOptions()...),
	}
}

func consumeCommand() command.Command {
	return command.Command{
		Name: "consume", Args: "NAME...", Run: consume, IfCutOff: admin.IgnorePeers, Complete: command.TopicNames,
		Spellings: consumeSpellings,
		Summary:   "print new records' values, one per line; -o json prints whole records",
		Details:   command.TimeHelp,
		Example:   "orders --since 10m --to-end",
		Options: append([]command.Option{
			command.Bool("from-beginning", "start at the oldest record"),
			command.Bool("from-end", "start after the newest record; the default"),
			command.Int("offset", "N", "start at this offset in each partition; a negative one counts back from the end"),
			command.String("since", "TIME", "start at this time"),
			command.Bool("to-end", "stop at the present end; starts at the beginning unless told otherwise"),
			command.String("until", "TIME", "like --to-end, but stop each partition before its first record at or after this time"),
			command.Int("until-offset", "N", "like --to-end, but stop each partition before this offset"),
			command.Int("max", "N", "stop after N records"),
			command.String("key", "KEY", "only records with exactly this key, as is or decoded"),
			command.String("filter", "TEXT", "only records that contain TEXT in their key, value or headers"),
			command.Repeated("partition", "P[,…]", "only these partitions"),
			command.String("group", "GROUP", "join a group, continue at its offsets, and commit what was printed").
				Completing(command.GroupNames),
			command.Bool("uncommitted", "include the records of open and aborted transactions"),
			command.Repeated("where", "EXPR", "only records for which a condition holds, such as 'value.amount > 100'"),
			command.Repeated("columns", "[NAME=]EXPR[,…]", "print these fields, such as offset,key,value.id"),
			command.String("template", "TEXT", `print each record in a format such as '%o %k %{value.id}\n'`),
			command.Bool("decode", "print what has a schema as JSON; the default on a terminal"),
			command.Bool("raw", "use no schemas"),
			command.SchemaContextOption(),
		}, command.RegistryOptions()...),
	}
}

func produce(r *command.Run) error {
	name := r.CLI.Args().First()
	format, err := newLineFormat(r)
	if err != nil {
		return err
	}
	p, err := command.Query(r, func(ctx context.Context) (*admin.Producer, error) {
		return r.Client.Records.NewProducer(ctx, name, r.TimeoutOr(admin.DeliveryTimeout))
	})
	if err != nil {
		return err
	}
	defer p.Close()
	if term.IsTerminal(os.Stdin) {
		r.Note("type one record per line; end with Ctrl-D")
	}
	// Reading standard input cannot be interrupted, so the goroutine is abandoned if something else ends the command.
	done := make(chan error, 1)
	go func() {
		err := format.feed(os.Stdin, p.MaxRecordBytes(), p.Write)
		done <- cmp.Or(p.Flush(r.Ctx), err)
	}()
	var tick <-chan time.Time
	if !term.IsTerminal(os.Stdin) {
		tick = time.Tick(100 * time.Millisecond)
	}
	for running := true; running; {
		select {
		case text := <-format.warning:
			r.Note("%s", text)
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
	if len(format.warning) > 0 {
		r.Note("%s", <-format.warning)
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
	topics := distinct(r.CLI.Args().Slice())
	q := admin.Query{Topic: topics[0], MoreTopics: topics[1:], Filter: r.CLI.String("filter"),
		Group: r.CLI.String("group"), Uncommitted: r.CLI.Bool("uncommitted"), Timeout: r.Timeout}
	q.ToEnd = r.CLI.Bool("to-end") || r.CLI.IsSet("until") || r.CLI.IsSet("until-offset")
	if q.ToEnd {
		q.From = admin.Start()
	}
	var err1, err2, err3, err4 error
	q.From, err1 = r.Position(command.PositionFlags{Start: "from-beginning", End: "from-end",
		Offset: "offset", Time: "since"}, &q.From)
	q.Max, err2 = r.Number("max", 1, math.MaxInt64)
	q.Partitions, err3 = command.ParsePartitions(r.Values("partition")...)
	q.Until, err4 = r.Position(command.PositionFlags{Offset: "until-offset", Time: "until"}, &q.Until)
	switch err := cmp.Or(err1, err2, err3, err4); {
	case err != nil:
		return err
	case r.CLI.IsSet("group") && q.Group == "":
		return term.Usage("--group must not be empty")
	case q.Group != "" && len(q.Partitions) > 0:
		return term.Usage("--partition cannot be combined with --group, which assigns the partitions itself")
	}
	printer, err := newRecordPrinter(r)
	if err != nil {
		return err
	}
	defer printer.reader.summarize()
	if printer.reader.filters != "" {
		q.Match = printer.reader.match
	}
	q.NoTimestamps = printer.onlyValues() && q.Match == nil
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	// Show progress only if the records go to a file, or are filtered for a terminal. A pipe may lead to the same terminal.
	info, err := os.Stdout.Stat()
	filteredOnTerminal := printer.terminal && (q.Filter != "" || q.Match != nil)
	toFile := err == nil && info.Mode().IsRegular()
	if q.ToEnd && (filteredOnTerminal || toFile) {
		q.Progress = func(scanned, total int64) { r.Progress.Update("%d of %d records scanned", scanned, total) }
	}
	q.Notice = func(text string) { r.Note("%s", text) }
	err = r.Client.Records.Consume(r.Ctx, q, printer.print)
	if errors.Is(err, context.Canceled) && !q.ToEnd && q.Max == 0 { // Ctrl-C is the normal end of an unbounded read
		return nil
	}
	return err
}
