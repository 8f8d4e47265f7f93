package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// printable returns text with Go escapes in place of everything that a terminal might act on: control characters,
// direction overrides and invalid UTF-8. Clients choose group ids, client ids and reasons freely.
func printable(text string) string {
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

// printableLines is like printable, but keeps line breaks.
func printableLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = printable(lines[i])
	}
	return strings.Join(lines, "\n")
}

// writePrintableJSON writes indented JSON.
func writePrintableJSON(w io.Writer, value any) error {
	encoded, err := json.MarshalIndent(value, "", "  ")
	if err == nil {
		_, err = w.Write(appendPrintableJSON(nil, encoded))
	}
	return err
}

// writeJSONLine writes a value as one line.
func writeJSONLine(w io.Writer, value any) error {
	line, err := appendJSONLine(nil, value)
	if err == nil {
		_, err = w.Write(line)
	}
	return err
}

// appendJSONLine appends a value as one line.
func appendJSONLine(b []byte, value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	return appendPrintableJSON(b, encoded), err
}

// appendPrintableJSON appends JSON and a line feed. It escapes the unprintable characters that encoding/json leaves
// as they are.
func appendPrintableJSON(b, encoded []byte) []byte {
	for _, r := range string(encoded) {
		if r >= ' ' && r <= '~' || r == '\n' || unicode.IsGraphic(r) {
			b = utf8.AppendRune(b, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return append(b, '\n')
}

// reachable returns a listen address in a form that can be connected to, with host in place of a wildcard.
func reachable(listen, host string) string {
	if h, port, err := net.SplitHostPort(listen); err == nil && net.ParseIP(h).IsUnspecified() {
		return net.JoinHostPort(host, port)
	}
	return listen
}

// plural returns a count with its noun, such as "1 partition" or "2 partitions".
func plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if strings.HasSuffix(noun, "ch") {
		noun += "e"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
