package admin

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ContainsText reports whether data contains text, literally or with JSON's escapes: many serializers write Müller as
// M\u00fcller. data need not be valid JSON, since it may be cut off or follow a schema id.
func ContainsText(data, text []byte) bool {
	if bytes.Contains(data, text) {
		return true
	}
	quote := bytes.IndexByte(data, '"')
	if quote < 0 || bytes.IndexByte(data[quote:], '\\') < 0 {
		return false
	}
	out := append(make([]byte, 0, len(data)), data[:quote]...)
	for rest := data[quote:]; ; {
		at := bytes.IndexByte(rest, '\\')
		if at < 0 {
			return bytes.Contains(append(out, rest...), text)
		}
		r, size := readEscape(rest[at:])
		out, rest = utf8.AppendRune(append(out, rest[:at]...), r), rest[at+size:]
	}
}

// readEscape reads the escape that b begins with. For an invalid escape, it returns just the backslash.
func readEscape(b []byte) (r rune, size int) {
	if first, ok := codeUnit(b); ok {
		second, _ := codeUnit(b[6:])
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			return pair, 12
		}
		return first, 6
	}
	if len(b) > 1 {
		if i := strings.IndexByte(`"\/bfnrt`, b[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	return '\\', 1
}

// codeUnit reads \uXXXX.
func codeUnit(b []byte) (rune, bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	var unit [2]byte
	if _, err := hex.Decode(unit[:], b[2:6]); err != nil {
		return 0, false
	}
	return rune(unit[0])<<8 | rune(unit[1]), true
}
