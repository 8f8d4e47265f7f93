package applycmd

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"chronik/cmd/chronik-server/internal/process"
	"chronik/cmd/chronik-server/internal/term"
)

const (
	// nodeBytes is the size of a yaml.Node on the heap, with the pointer to it. Package yaml makes one for every key and
	// value of a file before any can be used.
	nodeBytes = 168
	// lineBytes is the size of a line in textfile.Lines.
	lineBytes = 16
	// minBudget is granted even if the system reports less, so that a small file is never refused.
	minBudget = 32 << 20
	// checkEvery is about how many bytes are allocated between two checks of the heap size.
	checkEvery = 1 << 20
)

// budget bounds the memory for loading a file. A file whose values cannot fit is refused before it is parsed. Other
// costs, such as those of aliases, show only as the heap grows.
type budget struct {
	bytes   int64
	ceiling int64 // maximum heap size
	spent   int   // bytes allocated since the last heap check
	err     error
}

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

func heapBytes() int64 { return readMetric("/memory/classes/heap/objects:bytes") }

func newBudget(size int64) *budget { return &budget{bytes: size, ceiling: heapBytes() + size} }

// systemBudget returns a budget of four fifths of the available memory. The rest is headroom for garbage, and the
// runtime's soft memory limit is lowered so that it is collected in time.
func systemBudget() *budget {
	room := max(process.AvailableMemory(), minBudget)
	if soft := readMetric("/memory/classes/total:bytes") + room/8*7; soft < debug.SetMemoryLimit(-1) {
		debug.SetMemoryLimit(soft)
	}
	return newBudget(room / 5 * 4)
}

func (b *budget) exceed() {
	b.err = fmt.Errorf("reading it needs more than the %s of memory that are available; split the file, or allow more memory",
		term.SizeText(b.bytes))
}

// admit refuses a text that cannot fit.
func (b *budget) admit(text []byte) error {
	lines := max(bytes.Count(text, []byte("\n")), bytes.Count(text, []byte("\r")))
	if int64(lines)*lineBytes+int64(countValues(text))*nodeBytes > b.bytes {
		b.exceed()
	}
	return b.err
}

// spend records that about n bytes were allocated, and fails if the heap has outgrown the budget. The error is sticky.
func (b *budget) spend(n int) error {
	b.spent += n
	if b.spent < checkEvery || b.err != nil {
		return b.err
	}
	b.spent = 0
	if heapBytes() > b.ceiling+b.bytes/16 { // the margin avoids back-to-back collections
		runtime.GC()
		if heapBytes() > b.ceiling {
			b.exceed()
		}
	}
	return b.err
}

// budgetReader stops the parser when the budget is spent.
type budgetReader struct {
	in     io.Reader
	budget *budget
}

func (r budgetReader) Read(p []byte) (int, error) {
	if err := r.budget.spend(len(p) * nodeBytes); err != nil {
		return 0, err
	}
	return r.in.Read(p)
}

var blockHeader = regexp.MustCompile(`[ \t][|>][-+0-9]{0,2}[ \t]*(#.*)?\r?\n?$`)

// countValues estimates the keys and values of a YAML text. In doubt it counts too few.
func countValues(text []byte) (n int) {
	blockIndent := -1 // of the line that has begun a block of text
	var quote byte
	for line := range bytes.Lines(text) {
		content := bytes.TrimLeft(line, " ")
		indent := len(line) - len(content)
		if blockIndent >= 0 && (indent > blockIndent || len(bytes.TrimSpace(content)) == 0) {
			continue
		}
		blockIndent = -1
		if bytes.ContainsAny(content, "|>") && blockHeader.Match(content[max(0, len(content)-200):]) {
			blockIndent = indent
		}
		var found int
		found, quote = countInLine(content, quote)
		n += found
	}
	return n
}

// countInLine estimates the keys and values in a line from the YAML indicators outside quotes and comments. quote is the
// quote character open at the start of the line, or 0; the second result is the one open at its end.
func countInLine(line []byte, quote byte) (n int, _ byte) {
	blank := func(i int) bool { return i < 0 || i >= len(line) || line[i] <= ' ' }
	inList := false // elsewhere a comma is text, or precedes a key
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == '"' && c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case c == '#' && blank(i-1):
			return n, 0
		case c == ':' && (blank(i+1) || line[max(0, i-1)] == '"'):
			n += 2
		case c == '-' && blank(i+1):
			n++
		case c == '[' || c == ']' || c == '{':
			inList = c == '['
		case c == ',' && inList:
			n++
		}
	}
	return n, quote
}
