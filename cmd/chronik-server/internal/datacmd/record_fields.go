package datacmd

import (
	"cmp"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaclient"
)

// maxReasons is how many different problems of records are printed.
const maxReasons = 5

// fieldReader decodes and filters the records of consume, and reports those for which it cannot.
type fieldReader struct {
	run     *command.Run
	decoder *recordview.Decoder // nil with --raw
	where   []*recordview.Expr
	// required makes an unavailable registry an error. A group would otherwise commit records that nobody has seen.
	required            bool
	reasons             map[string]bool
	seen, matched       int64 // records evaluated and accepted by --where
	skipped, incomplete int64
}

func newFieldReader(r *command.Run, required bool) (*fieldReader, error) {
	f := &fieldReader{run: r, required: required || r.CLI.IsSet("where"), reasons: map[string]bool{}}
	for _, source := range r.Values("where") {
		condition, err := recordview.Compile(source)
		if err != nil {
			return nil, term.Usage("--where: %v", err)
		}
		f.where = append(f.where, condition)
	}
	if r.CLI.Bool("raw") {
		return f, nil
	}
	registry, err := r.Registry()
	options := r.DecoderOptions(registry, "")
	if f.required {
		options.Timeout = r.Timeout
	}
	f.decoder = recordview.NewDecoder(registry, options)
	return f, err
}

func (f *fieldReader) view(record *admin.Record) *recordview.View {
	return f.decoder.View(f.run.Ctx, record)
}

// match implements admin.Query.Match.
func (f *fieldReader) match(record admin.Record) (bool, error) {
	f.seen++
	v := f.view(&record)
	for _, condition := range f.where {
		if ok, err := condition.Match(v); !ok {
			return false, f.report(v, &f.skipped, err)
		}
	}
	f.matched++
	return true, f.run.Ctx.Err()
}

// reportIncomplete reports the problems of a record that is about to be printed.
func (f *fieldReader) reportIncomplete(v *recordview.View, failure error) error {
	return f.report(v, &f.incomplete, v.Failure(recordview.ValuePart), v.Failure(recordview.KeyPart), failure)
}

// report counts a record if it has a problem. It returns an error if the command must end.
func (f *fieldReader) report(v *recordview.View, count *int64, problems ...error) error {
	first := cmp.Or(problems...)
	if err := f.run.Ctx.Err(); first == nil || err != nil {
		return err
	}
	place := fmt.Sprintf("partition %d, offset %d", *v.Record.Partition, v.Record.Offset)
	if f.run.CLI.NArg() > 1 {
		place = fmt.Sprintf("topic %s, %s", v.Record.Topic, place)
	}
	for _, err := range problems {
		if f.required && schemaclient.Unavailable(err) {
			return fmt.Errorf("%s: %w; --raw reads without schemas", place, err)
		}
	}
	*count++
	if len(f.reasons) < maxReasons && !f.reasons[first.Error()] {
		f.reasons[first.Error()] = true
		f.run.Note("%s: %v", place, first)
	}
	return nil
}

func (f *fieldReader) summarize() {
	if f.matched == 0 && f.seen > f.skipped && term.IsTerminal(f.run.Out) {
		f.run.Note("--where matched none of %s; a misspelled field counts as null", term.Plural(f.seen, "record"))
	}
	if f.skipped > 0 {
		f.run.Note("skipped %s for which --where could not be evaluated", term.Plural(f.skipped, "record"))
	}
	if f.incomplete > 0 {
		f.run.Note("printed %s with undecoded bytes or unknown fields", term.Plural(f.incomplete, "record"))
	}
}
