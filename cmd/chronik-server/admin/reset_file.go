package admin

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/textfile"
)

const maxOffsetFile = 64 << 20

// OffsetFile has offsets by group and partition.
type OffsetFile map[string]map[TopicPartition]int64

// ReadOffsetFile reads the CSV of `kafka-consumer-groups --reset-offsets --export`: lines of GROUP,TOPIC,PARTITION,OFFSET.
// If groups has one name, the lines may omit GROUP. The file may have passed through a spreadsheet; see offsetTable.
func ReadOffsetFile(path string, groups ...string) (OffsetFile, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxOffsetFile+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxOffsetFile {
		return nil, fail(ErrInvalid, "%s exceeds 64 MiB; split it", path)
	}
	file, err := parseOffsetFile(strings.Join(textfile.Lines(text), "\n"), groups)
	if err != nil {
		return nil, fail(ErrInvalid, "%s: %v", path, err)
	}
	return file, nil
}

var errOffsetColumns = errors.New("use GROUP,TOPIC,PARTITION,OFFSET, or for a single group TOPIC,PARTITION,OFFSET")

// parseOffsetFile tries each separator, the comma first. If all fail, it reports on the first that yields a table.
func parseOffsetFile(text string, groups []string) (OffsetFile, error) {
	var first, likely error
	for _, separator := range ",;\t" {
		t := offsetTable{groups: groups, file: OffsetFile{}}
		err := t.read(text, separator)
		if err == nil {
			return t.file, nil
		}
		first = cmp.Or(first, err)
		if t.columns != nil {
			likely = cmp.Or(likely, err)
		}
	}
	return nil, cmp.Or(likely, first)
}

// offsetTable reads the rows of an offset file. It skips empty rows, and a title above a header.
type offsetTable struct {
	groups  []string
	file    OffsetFile
	columns []string // the headings; nil before the first row of three cells
	named   bool     // whether the file has a header
}

func (t *offsetTable) read(text string, separator rune) error {
	r := csv.NewReader(strings.NewReader(strings.TrimPrefix(text, "sep="+string(separator))))
	r.Comma, r.FieldsPerRecord = separator, -1
	var title error // an error unless a header follows
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			return title
		}
		if err != nil {
			return cmp.Or(title, err)
		}
		for len(cells) > 0 && strings.TrimSpace(cells[len(cells)-1]) == "" {
			cells = cells[:len(cells)-1]
		}
		line, _ := r.FieldPos(0)
		switch header := offsetHeader(cells); {
		case len(cells) == 0:
		case header != nil:
			title = nil
			err = t.setHeader(header)
		case t.columns == nil && len(cells) < 3:
			title = cmp.Or(title, fmt.Errorf("line %d: %w", line, errOffsetColumns))
		default:
			err = t.add(cells)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
}

var offsetHeading = regexp.MustCompile(`^(?:#\s*)?(?:(?:consumer|new|current|committed)[ _-]?)?(group|topic|partition|offset)(?:[ _-]?(?:id|name))?$`)

// offsetHeader returns the headings of a row, with "" for an unknown one, or nil if the row is not a header.
func offsetHeader(cells []string) []string {
	isPartition := func(cell string) bool { return strings.Contains(strings.ToLower(cell), "partition") }
	if !slices.ContainsFunc(cells, isPartition) || slices.ContainsFunc(cells, wholeNumber.MatchString) {
		return nil
	}
	header := make([]string, len(cells))
	for i, cell := range cells {
		if m := offsetHeading.FindStringSubmatch(strings.ToLower(strings.TrimSpace(cell))); m != nil {
			header[i] = m[1]
		}
	}
	if !slices.Contains(header, "partition") {
		return nil
	}
	return header
}

func (t *offsetTable) setHeader(header []string) error {
	t.columns, t.named = header, true
	for _, name := range []string{"group", "topic", "partition", "offset"} {
		at := slices.Index(header, name)
		if slices.Contains(header[at+1:], name) {
			return fmt.Errorf("the header has several %s columns; keep one", name)
		}
		// An unknown column could be that of the groups, whose offsets would all go to one group.
		optional := name == "group" && len(t.groups) == 1 && !slices.Contains(header, "")
		if at < 0 && !optional {
			return fmt.Errorf("the header has no %s column; %w", name, errOffsetColumns)
		}
	}
	return nil
}

// wholeNumber also matches the zero decimals that spreadsheets add, but not 1.000, which may be a thousand.
var wholeNumber = regexp.MustCompile(`^[\s\pZ]*\+?(\d+)(?:[.,]00?)?[\s\pZ]*$`)

func parseCell(name, cell string, bits int) (int64, error) {
	if m := wholeNumber.FindStringSubmatch(cell); m != nil {
		if n, err := strconv.ParseInt(m[1], 10, bits); err == nil {
			return n, nil
		}
	}
	return 0, fmt.Errorf("invalid %s %.40q; use a number from 0 on, without separators or an exponent", name, cell)
}

func (t *offsetTable) add(cells []string) error {
	if t.columns == nil {
		t.columns = []string{"group", "topic", "partition", "offset"}
		if len(cells) == 3 && len(t.groups) == 1 {
			t.columns = t.columns[1:]
		}
	}
	if len(cells) > len(t.columns) || (len(cells) < len(t.columns) && !t.named) {
		return fmt.Errorf("wrong number of fields; %w", errOffsetColumns)
	}
	row := map[string]string{}
	for i, cell := range cells {
		name := t.columns[i]
		required := name == "topic" || (name == "group" && t.named) // Kafka exports the empty group id without a header
		if required && strings.TrimSpace(cell) == "" {
			return fmt.Errorf("the %s is empty; name it in every row", name)
		}
		row[name] = cell
	}
	index, errIndex := parseCell("partition", row["partition"], 32)
	offset, errOffset := parseCell("offset", row["offset"], 64)
	if err := cmp.Or(errIndex, errOffset); err != nil {
		return err
	}
	group := row["group"]
	if trimmed := strings.TrimSpace(group); !slices.Contains(t.columns, "group") {
		group = t.groups[0]
	} else if !slices.Contains(t.groups, group) && slices.Contains(t.groups, trimmed) { // a name may end in a space
		group = trimmed
	}
	return t.file.add(group, TopicPartition{strings.TrimSpace(row["topic"]), int32(index)}, offset)
}

func (f OffsetFile) add(group string, p TopicPartition, offset int64) error {
	if other, twice := f[group][p]; twice && other != offset {
		return fmt.Errorf("%s already has offset %d", p, other)
	}
	if f[group] == nil {
		f[group] = map[TopicPartition]int64{}
	}
	f[group][p] = offset
	return nil
}
