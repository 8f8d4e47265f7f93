package validation

import (
	"errors"
	"fmt"
	"slices"

	"chronik/actors/node/recent"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// Costs charged against maxSteps, in addition to the steps that payload validation counts.
const (
	bytesPerStep = 8
	faultSteps   = 16 // for formatting an error
)

// Verdict is the outcome for a batch. The zero Verdict accepts it.
type Verdict struct {
	Code    kerror.Code
	Text    string
	Records []batch.RecordError

	tallies []tally
}

// tally counts the records of a batch with one cause, and has the first one's reason.
type tally struct {
	cause   schemaapi.Cause
	records int
	reason  string
}

// Undecided returns the verdict on records that could not be checked. All clients retry its code, which Apache Kafka
// also sends when it cannot verify a transaction.
func Undecided(records int, why string) Verdict {
	return Verdict{Code: kerror.NotEnoughReplicas, Text: "Schema validation is not possible yet: " + why,
		tallies: []tally{{schemaapi.Unchecked, records, why}}}
}

// overLimit returns the verdict on a batch that exceeds a validation limit. Its code makes the Java producer split the
// batch.
func overLimit(records int, why string) Verdict {
	return Verdict{Code: kerror.MessageTooLarge, Text: "Too large for schema validation: " + why,
		tallies: []tally{{schemaapi.OverLimit, records, why}}}
}

// answer is the result of looking up a schema in the cache or the registry.
type answer struct {
	entry *registrycall.Entry
	err   *schemaapi.Error
	fresh bool // from a look-up for this request
}

// scan is one validation pass over a batch.
type scan struct {
	*Batch
	find   func(registrycall.Key) answer
	steps  int // that remain
	listed int // how many record errors it may list

	used     map[registrycall.Key]answer
	missing  []registrycall.Key // need a look-up
	final    bool               // no look-up will follow
	last     [2]match
	decided  int // records
	invalid  int
	exceeded string // the limit that has ended the scan
	result   Verdict
}

// match is a schema that is in the right subject.
type match struct {
	key     registrycall.Key
	indexes []int
	entry   *registrycall.Entry
}

var errUndecided = errors.New("undecided")

func (s *scan) run(in *batch.Inspection) {
	in.Headers, in.Visit = headerNames, s.record
	for i, checked := range s.Checked {
		in.Head[i] = batch.HeaderHead
		if checked && s.Payload {
			in.Head[i] = maxField
		}
	}
	if err := batch.Inspect(s.Raw, in); err != nil {
		panic("BUG: cannot read a validated batch: " + err.Error())
	}
}

func (s *scan) record(f *batch.Fields) bool {
	decided := true
	for i, checked := range s.Checked {
		if !checked || f.Data[i] == nil {
			continue
		}
		if cause, err := s.field(i, f); errors.Is(err, errUndecided) {
			decided = false
		} else if err != nil {
			s.fault(f.Index, i, cause, err)
			decided = true
			break
		}
	}
	if decided {
		s.decided++
	}
	s.steps--
	if s.steps < 0 {
		s.exceeded = "the batch takes too many steps; send smaller batches, or simplify the schema"
	}
	return s.exceeded == ""
}

func (s *scan) field(i int, f *batch.Fields) (schemaapi.Cause, error) {
	frame, err := schema.ParseFrame(f.Header[i], f.Data[i])
	if err != nil {
		return schemaapi.NoSchemaID, err
	}
	key, last := s.key(&frame), &s.last[i]
	entry := last.entry
	if entry == nil || key != last.key {
		a := s.answer(key)
		switch entry = a.entry; {
		case entry != nil:
		case !a.fresh:
			return s.need(key)
		case a.err.Code == schemaapi.SchemaNotFound:
			return schemaapi.UnknownSchema, fmt.Errorf("%s is not in this cluster's registry", nameOf(frame))
		default:
			return schemaapi.UnknownSchema, fmt.Errorf("%s is unusable: %s", nameOf(frame), a.err.Message)
		}
	}
	var indexes []int
	var payload []byte
	if s.needsIndexes(i) {
		if indexes, payload, err = frame.Payload(entry.Schema.Type()); err != nil {
			return schemaapi.NoSchemaID, err
		}
	}
	if entry != last.entry || !slices.Equal(indexes, last.indexes) {
		subject := s.subject(i, entry, indexes)
		s.steps -= len(subject) / bytesPerStep
		switch {
		case subject == "":
			return schemaapi.WrongSubject, fmt.Errorf(
				"%s lacks the record name, message or title that the subject name strategy needs", nameOf(frame))
		case entry.LiveIn(subject):
			*last = match{key, indexes, entry}
		case !s.answer(key).fresh:
			return s.need(key)
		default:
			return schemaapi.WrongSubject, fmt.Errorf("%s is not registered in subject %.300q, or was deleted", nameOf(frame), subject)
		}
	}
	switch {
	case !s.Payload:
		return "", nil
	case f.Cut[i]:
		s.exceeded = fmt.Sprintf("the %s of record %d decompresses to more than %d MiB", fieldNames[i], f.Index, maxField>>20)
		return "", errUndecided
	case len(s.missing) > 0 && !s.final:
		return "", errUndecided // the next scan checks it
	}
	s.steps -= len(payload) / bytesPerStep
	switch err := entry.Schema.ValidateWithin(indexes, payload, &s.steps); {
	case s.steps < 0:
		return "", errUndecided
	case err != nil:
		return schemaapi.InvalidPayload, fmt.Errorf("does not match %s: %w", nameOf(frame), err)
	}
	return "", nil
}

func nameOf(f schema.Frame) string {
	if f.HasGUID {
		return "schema " + f.GUID.String()
	}
	return fmt.Sprint("schema ", f.ID)
}

func (s *scan) answer(k registrycall.Key) answer {
	a, known := s.used[k]
	switch {
	case known:
	case len(s.used) == maxSchemas:
		s.exceeded = fmt.Sprintf("the batch uses more than %d schemas; send smaller batches", maxSchemas)
	default:
		a = s.find(k)
		s.used[k] = a
	}
	return a
}

func (s *scan) need(k registrycall.Key) (schemaapi.Cause, error) {
	s.steps -= len(s.missing) / bytesPerStep
	if s.exceeded == "" && !slices.Contains(s.missing, k) {
		s.missing = append(s.missing, k)
	}
	return "", errUndecided
}

func (s *scan) fault(index int32, field int, cause schemaapi.Cause, err error) {
	s.invalid++
	s.steps -= faultSteps
	v := &s.result
	reason := func() string { return fieldNames[field] + ": " + recent.Clip(err.Error(), recent.MaxReason) }
	if i := slices.IndexFunc(v.tallies, func(t tally) bool { return t.cause == cause }); i >= 0 {
		v.tallies[i].records++
	} else {
		v.tallies = append(v.tallies, tally{cause, 1, reason()})
	}
	if len(v.Records) < s.listed {
		v.Records = append(v.Records, batch.RecordError{Index: index, Text: reason()})
	}
}

// verdict returns the outcome of the scan. unavailable is the reason to report if schemas are still missing.
func (s *scan) verdict(unavailable string) Verdict {
	switch v := s.result; {
	case s.invalid > 0:
		v.Code = kerror.InvalidRecord
		v.Text = fmt.Sprintf("Schema validation failed for %d of %d records in a batch for topic %s; record %d: %s",
			s.invalid, s.Count, s.Topic, v.Records[0].Index, v.Records[0].Text)
		return v
	case s.decided == s.Count:
		return Verdict{}
	case s.exceeded != "":
		return overLimit(s.Count, s.exceeded)
	}
	return Undecided(s.Count, unavailable)
}
