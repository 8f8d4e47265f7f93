package batch

import (
	"fmt"
	"strings"

	"chronik/protocol/kerror"
)

// Error is the reason why a batch is refused: the code for the client, a text for people, and the records
// at fault, if single ones are (record_errors, Produce v8+).
type Error struct {
	Code    kerror.Code
	Text    string
	Records []RecordError
	// Framing is set if the record set is not exactly one batch of magic 2, whatever else is wrong.
	Framing bool
	// Limit is the limit of decompression that the batch exceeds, if any.
	Limit Limit
}

// Limit names a limit of decompression.
type Limit int8

// The limits of decompression.
const (
	NoLimit           Limit = iota
	DecompressedLimit       // Limits.Decompressed
	MemoryLimit             // Limits.Memory
	FormatLimit             // one that Apache Kafka has, too
)

// RecordError describes one record at fault. Index counts from 0 within the batch.
type RecordError struct {
	Index int32
	Text  string
}

// maxRecordErrors is how many records at fault are listed per batch.
const maxRecordErrors = 1000

// Error returns code and text.
func (e *Error) Error() string { return e.Code.String() + ": " + e.Text }

// ClientText returns what Apache Kafka puts into error_message of a Produce response: the text if single
// records were rejected or the bytes are not recognizable as a batch. Otherwise ok is false and the field
// is null. A limit of decompression is always named.
func (e *Error) ClientText() (text string, ok bool) {
	if len(e.Records) == 0 && e.Limit == NoLimit && !(e.Framing && e.Code == kerror.CorruptMessage) {
		return "", false
	}
	return e.Text, true
}

// WithLogStart reports whether the response contains the log start offset beside the error. Apache Kafka
// refuses some batches before it has looked that offset up.
func (e *Error) WithLogStart() bool {
	return !e.Framing && e.Code != kerror.CorruptMessage && e.Code != kerror.MessageTooLarge && e.Code != kerror.RecordListTooLarge
}

func refuse(code kerror.Code, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// rejected returns the error for a batch with bad records, in Kafka's words.
func rejected(records []RecordError, total int, timestamps bool) *Error {
	if timestamps {
		return &Error{Code: kerror.InvalidTimestamp, Text: "One or more records have been rejected due to invalid timestamp", Records: records}
	}
	first := make([]string, 0, 3)
	for _, r := range records[:min(3, len(records))] {
		first = append(first, fmt.Sprintf("RecordError(batchIndex=%d, message='%s')", r.Index, r.Text))
	}
	text := fmt.Sprintf("One or more records have been rejected due to %d record errors in total, and only showing the "+
		"first three errors at most: [%s]", total, strings.Join(first, ", "))
	return &Error{Code: kerror.InvalidRecord, Text: text, Records: records}
}
