package datacmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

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
	// conditions are those of --key and --where, and filters names the options that were given.
	conditions []func(*recordview.View) (bool, error)
	filters    string
	// required makes an unavailable registry an error. A group would otherwise commit records that nobody has seen.
	required            bool
	reasons             map[string]bool
	seen, matched       int64 // records evaluated and accepted by the conditions
	skipped, incomplete int64
}

func newFieldReader(r *command.Run, required bool) (*fieldReader, error) {
	f := &fieldReader{run: r, reasons: map[string]bool{}}
	var given []string
	if r.CLI.IsSet("key") {
		given = append(given, "--key")
		f.conditions = append(f.conditions, hasKey(r.CLI.String("key")))
	}
	if r.CLI.IsSet("where") {
		given = append(given, "--where")
	}
	f.filters = strings.Join(given, " with ")
	f.required = required || f.filters != ""
	for _, source := range r.Values("where") {
		condition, err := recordview.Compile(source)
		if err != nil {
			return nil, term.Usage("--where: %v", err)
		}
		f.conditions = append(f.conditions, condition.Match)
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

// hasKey returns a condition that compares a key with its bytes, and else with its decoded JSON. A string needs no quotes.
func hasKey(key string) func(*recordview.View) (bool, error) {
	var compact bytes.Buffer
	isJSON := json.Compact(&compact, []byte(key)) == nil
	return func(v *recordview.View) (bool, error) {
		if v.Record.Key != nil && string(v.Record.Key) == key {
			return true, nil
		}
		decoded := v.Key()
		if decoded == nil || decoded.Cause != nil {
			return false, v.Failure(recordview.KeyPart)
		}
		var text *string
		if json.Unmarshal(decoded.JSON, &text) == nil && text != nil && *text == key {
			return true, nil
		}
		return isJSON && bytes.Equal(decoded.JSON, compact.Bytes()), nil
	}
}

func (f *fieldReader) view(record *admin.Record) *recordview.View {
	return f.decoder.View(f.run.Ctx, record)
}

// match implements admin.Query.Match.
func (f *fieldReader) match(record admin.Record) (bool, error) {
	f.seen++
	v := f.view(&record)
	for _, condition := range f.conditions {
		if ok, err := condition(v); !ok {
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
		hint := "--filter finds a part of a key"
		if f.run.CLI.IsSet("where") {
			hint = "a misspelled field counts as null"
		}
		f.run.Note("%s matched none of %s; %s", f.filters, term.Plural(f.seen, "record"), hint)
	}
	if f.skipped > 0 {
		f.run.Note("skipped %s for which %s could not be evaluated", term.Plural(f.skipped, "record"), f.filters)
	}
	if f.incomplete > 0 {
		f.run.Note("printed %s with undecoded bytes or unknown fields", term.Plural(f.incomplete, "record"))
	}
}
