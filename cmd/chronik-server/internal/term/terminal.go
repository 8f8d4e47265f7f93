package term

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/term"
)

// Printable returns text with Go escapes in place of everything that a terminal might act on: control characters,
// direction overrides and invalid UTF-8. Clients choose group ids, client ids and reasons freely.
func Printable(text string) string {
	var b strings.Builder
	for text != "" {
		r, n := utf8.DecodeRuneInString(text)
		if unicode.IsGraphic(r) && r != utf8.RuneError {
			b.WriteRune(r)
		} else {
			quoted := strconv.QuoteToGraphic(text[:n])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		text = text[n:]
	}
	return b.String()
}

// PrintableLines is like Printable, but keeps line breaks.
func PrintableLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = Printable(lines[i])
	}
	return strings.Join(lines, "\n")
}

// WritePrintableJSON writes indented JSON.
func WritePrintableJSON(w io.Writer, value any) error {
	encoded, err := json.MarshalIndent(value, "", "  ")
	if err == nil {
		_, err = w.Write(appendPrintableJSON(nil, encoded))
	}
	return err
}

// WriteJSONLine writes a value as one line.
func WriteJSONLine(w io.Writer, value any) error {
	line, err := AppendJSONLine(nil, value)
	if err == nil {
		_, err = w.Write(line)
	}
	return err
}

// AppendJSONLine appends a value as one line.
func AppendJSONLine(b []byte, value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	return appendPrintableJSON(b, encoded), err
}

// appendPrintableJSON appends JSON and a line feed. It escapes the unprintable characters that encoding/json leaves
// as they are.
func appendPrintableJSON(b, encoded []byte) []byte {
	for _, r := range string(encoded) {
		if (r >= ' ' && r <= '~') || r == '\n' || unicode.IsGraphic(r) {
			b = utf8.AppendRune(b, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return append(b, '\n')
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream io.Writer) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
