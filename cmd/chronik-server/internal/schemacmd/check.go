package schemacmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	// A check of a topic lists this many reasons, each with this many records.
	maxReasons, maxExamples = 50, 10
	otherReasons            = "other reasons"
)

func checkCommand() command.Command {
	return command.Command{
		Name: "check", Args: "[SUBJECT] FILE", Run: withRegistry(check), Complete: command.SubjectNames,
		Summary: "test a schema against a subject's versions, a topic's records, or both; exit with 1 if it fails",
		Details: fileHelp + "\n\n" + command.TimeHelp,
		Example: "orders-value order.avsc --against-topic orders",
		Options: append(fileOptions(),
			versionOption("compare with this version, instead of those that the subject's level covers"),
			command.Once("against-topic", "TOPIC", "report the stored records that the schema cannot decode").Completing(command.TopicNames),
			command.Bool("keys", "check keys instead of values; the default for a subject that ends with -key"),
			command.SchemaContextOption(),
			command.String("since", "TIME", "only records from this time on"),
			command.Int("max", "N", "stop after N records")),
	}
}

type checkResult struct {
	OK       bool        `json:"ok"`
	Messages []string    `json:"messages"`
	Topic    *topicCheck `json:"topic,omitempty"`
}

func check(r run) error {
	file, byTopic := r.CLI.Args().Get(r.CLI.NArg()-1), r.CLI.IsSet("against-topic")
	if r.CLI.NArg() == 1 {
		r.subject = ""
	}
	switch {
	case r.subject == "" && (!byTopic || r.version != 0):
		return term.Usage("specify SUBJECT FILE, or FILE --against-topic TOPIC")
	case !byTopic && r.CLI.IsSet("schema-context"):
		return term.Usage("--schema-context requires --against-topic; write a subject as :.CONTEXT:NAME")
	case !byTopic && (r.CLI.IsSet("keys") || r.CLI.IsSet("since") || r.CLI.IsSet("max")):
		return term.Usage("--keys, --since and --max require --against-topic")
	}
	d, err := r.readFile(file)
	if err != nil {
		return err
	}
	verdict, headline := schemaapi.Verdict{Compatible: true}, ""
	if r.subject != "" {
		if verdict, headline, err = r.checkSubject(d); err != nil {
			return err
		}
	}
	result := checkResult{OK: verdict.Compatible, Messages: append([]string{}, verdict.Messages...)}
	if byTopic {
		if result.Topic, err = r.checkTopic(d); err != nil {
			return err
		}
		result.OK = result.OK && result.Topic.Failed == 0
	}
	err = r.Show(result, func(s *term.Sheet) {
		if headline != "" {
			s.Line("%s", headline)
		}
		for _, message := range result.Messages {
			s.Line("  %s", message)
		}
		if byTopic {
			result.Topic.print(s)
		}
	})
	if err == nil && !result.OK {
		return &term.ExitError{Code: term.ExitRefused}
	}
	return err
}

func (r run) checkSubject(d schema.Definition) (verdict schemaapi.Verdict, headline string, err error) {
	if verdict, err = r.registry.Check(r.Ctx, r.subject, r.version, d); err != nil {
		return verdict, "", err
	}
	if _, err := r.registry.Versions(r.Ctx, r.subject, false); schemaclient.Is(err, schemaapi.SubjectNotFound) {
		return verdict, fmt.Sprintf("subject %s has no versions to compare with", r.subject), nil
	}
	headline = "compatible with subject " + r.subject
	if !verdict.Compatible {
		headline = "not " + headline
	}
	if config, err := r.registry.Config(r.Ctx, r.subject); err == nil {
		headline += " at level " + string(config.Level)
	}
	return verdict, headline, nil
}

// topicCheck counts the records that a schema cannot decode.
type topicCheck struct {
	Name    string `json:"name"`
	Part    string `json:"part"`
	Records int64  `json:"records"`
	Skipped int64  `json:"skipped"` // null keys or values, which need no schema
	Failed  int64  `json:"failed"`
	// Complete is false if --max or an open transaction has ended the check.
	Complete bool       `json:"complete"`
	Problems []*problem `json:"problems"`

	byReason map[string]*problem
}

type problem struct {
	Reason  string   `json:"reason"`
	Records int64    `json:"records"`
	First   []record `json:"first"`
}

type record struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func (r run) checkTopic(d schema.Definition) (*topicCheck, error) {
	part := recordview.ValuePart
	if r.CLI.Bool("keys") || (!r.CLI.IsSet("keys") && strings.HasSuffix(r.subject, "-key")) {
		part = recordview.KeyPart
	}
	c := &topicCheck{Name: r.CLI.String("against-topic"), Part: part.String(), Complete: true, Problems: []*problem{},
		byReason: map[string]*problem{}}
	from, err1 := r.Position(command.PositionFlags{Time: "since"}, new(admin.Start()))
	most, err2 := r.Number("max", 1, math.MaxInt64)
	reader, err3 := schema.Parse(d, r.registry.Resolver(r.Ctx, r.subject))
	if err := cmp.Or(err1, err2, err3, r.CheckSeeds()); err != nil {
		return nil, err
	}
	q := admin.Query{Topic: c.Name, From: from, ToEnd: true, Max: most, Timeout: r.Timeout, NoTimestamps: true,
		Progress: func(scanned, total int64) { r.Progress.Update("%d of %d records checked", scanned, total) },
		Notice: func(text string) {
			c.Complete = false
			where, _, _ := strings.Cut(text, ";") // drop the advice, which is meant for `topic consume`
			r.Note("%s", where)
		}}
	scope, _ := schemaapi.SplitSubject(r.subject)
	options := r.DecoderOptions(r.registry, scope)
	options.Timeout = r.Timeout
	decoder := recordview.NewDecoder(r.registry, options)
	err := r.Client.Records.Consume(r.Ctx, q, func(records []admin.Record) (err error) {
		for i := 0; i < len(records) && err == nil; i++ {
			err = cmp.Or(r.Ctx.Err(), c.check(reader, decoder.View(r.Ctx, &records[i]), part))
		}
		return err
	})
	c.Complete = c.Complete && (most == 0 || c.Records < most)
	return c, err
}

// check tests whether reader can decode a record, and counts the result. It fails only if the registry is unavailable.
func (c *topicCheck) check(reader *schema.Schema, v *recordview.View, part recordview.Part) error {
	c.Records++
	if part.Of(v.Record) == nil {
		c.Skipped++
		return nil
	}
	p, err := v.Payload(part)
	if err == nil {
		err = reader.CanRead(p.Schema, p.Indexes, p.Data)
	}
	if err == nil || schemaclient.Unavailable(err) {
		return err
	}
	reason := err.Error()
	if errors.Is(err, schema.ErrNotFramed) {
		reason = "written without a schema id"
	} else if p.Schema != nil {
		reason = "written with " + p.Name() + ": " + reason
	}
	c.add(reason, record{*v.Record.Partition, v.Record.Offset})
	return nil
}

func (c *topicCheck) add(reason string, at record) {
	if c.byReason[reason] == nil && len(c.Problems) >= maxReasons {
		reason = otherReasons
	}
	p := c.byReason[reason]
	if p == nil {
		p = &problem{Reason: reason}
		c.byReason[reason], c.Problems = p, append(c.Problems, p)
	}
	c.Failed++
	p.Records++
	if len(p.First) < maxExamples {
		p.First = append(p.First, at)
	}
}

func (c *topicCheck) print(s *term.Sheet) {
	s.Line("%d of %s in topic %s cannot be decoded; %s skipped", c.Failed, term.Plural(c.Records-c.Skipped, c.Part), c.Name,
		term.Plural(c.Skipped, "null"))
	if !c.Complete {
		s.Line("the topic may have further records, which were not checked")
	}
	if c.Failed > 0 {
		s.Row("RECORDS", "PARTITION", "FIRST OFFSET", "PROBLEM")
	}
	for _, p := range c.Problems {
		s.Row(p.Records, p.First[0].Partition, p.First[0].Offset, p.Reason)
	}
}
