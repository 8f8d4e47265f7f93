package datacmd

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/textfile"
)

// lineFormat turns lines into records.
type lineFormat struct {
	json, repartition bool
	key, separator    []byte
	headers           []admin.Header
	partition         *int32
	schemas           recordSchemas
	// warning receives at most one message, about the first line.
	warning chan string
}

func newLineFormat(r *command.Run) (*lineFormat, error) {
	f := &lineFormat{json: r.CLI.Bool("json"), repartition: r.CLI.Bool("repartition"),
		separator: []byte(r.CLI.String("key-separator")), warning: make(chan string, 1)}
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
	f.schemas, err = newRecordSchemas(r)
	return f, err
}

func (f *lineFormat) parse(line []byte) (record admin.Record, err error) {
	switch {
	case f.json:
		record, err = admin.ParseRecord(line, f.schemas.key != nil, f.schemas.value != nil)
	case len(f.separator) > 0:
		var ok bool
		record.Key, record.Value, ok = f.schemas.cut(bytes.Clone(line), f.separator)
		if !ok {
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
	if err == nil {
		err = f.schemas.encode(&record)
	}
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
func (f *lineFormat) feed(in io.Reader, maxRecordBytes int, write func(admin.Record) error) error {
	limit, isText := maxRecordBytes, f.json || f.schemas.value != nil
	if isText {
		in, limit = textfile.NewReader(in), 2*limit // room for base64
	}
	reader := bufio.NewReaderSize(in, 64<<10)
	var line []byte
	for number := 1; ; number++ {
		var record admin.Record
		var err error
		line, err = readLine(reader, line[:0], limit)
		if err == io.EOF {
			return nil
		}
		if number == 1 && !isText {
			f.checkPlain(line)
		}
		if err == nil && f.skips(line, isText) {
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

// skips reports whether a line is blank, and cannot be a record. Without a separator, a plain line always is one.
func (f *lineFormat) skips(line []byte, isText bool) bool {
	return len(bytes.TrimSpace(line)) == 0 && (isText || !bytes.Contains(line, f.separator))
}

// checkPlain warns of a byte order mark or carriage return that an editor may have added. Plain lines may be binary, so
// they are never changed.
func (f *lineFormat) checkPlain(line []byte) {
	switch head := line[:min(len(line), 4)]; {
	case !bytes.Equal(textfile.Decode(head), head):
		f.warning <- "the input begins with a byte order mark, which is stored as data; save it as UTF-8 without one"
	case bytes.HasSuffix(line, []byte("\r")):
		f.warning <- "line 1 ends with a carriage return, which is stored as data; convert the line ends to LF to avoid that"
	}
}
