package loader

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"chronik/protocol/textfile"
)

// MaxFileSize is the largest config file, in bytes.
const MaxFileSize = 1 << 20

// blanks are the characters that java.util.Properties treats as white space.
const blanks = " \t\f"

// line is one entry of a properties file.
type line struct {
	key, value string
	raw        string // the value with its escapes unresolved
	number     int    // of the line on which the entry begins
}

// parseProperties parses a file as java.util.Properties does. It returns the entries in their order, repeated
// keys included. The Go libraries for this format report no line numbers, and misread a continuation before
// CR LF.
func parseProperties(data []byte) ([]line, error) {
	text, err := decodeText(data)
	if err != nil {
		return nil, err
	}
	var out []line
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for i := 0; i < len(lines); i++ {
		part := strings.TrimLeft(lines[i], blanks)
		if part == "" || part == `\` || part[0] == '#' || part[0] == '!' {
			continue
		}
		l := line{number: i + 1}
		var entry strings.Builder
		for continues(part) {
			entry.WriteString(part[:len(part)-1])
			i, part = i+1, ""
			if i < len(lines) {
				part = strings.TrimLeft(lines[i], blanks)
			}
		}
		entry.WriteString(part)
		l.key, l.raw = splitEntry(entry.String())
		var ok bool
		l.key, ok = unescape(l.key)
		if ok {
			l.value, ok = unescape(l.raw)
		}
		if !ok && l.key != literalKey && l.key != "previous-"+literalKey {
			return nil, fmt.Errorf(`line %d: malformed \uXXXX escape; write a literal backslash as \\`, l.number)
		}
		out = append(out, l)
	}
	return out, nil
}

// literalKey is the key whose value has no escapes: nodes that disagree about its bytes cannot connect, and the
// first release reads it literally.
const literalKey = "cluster-secret"

// decodeText decodes UTF-8, UTF-16 with a byte order mark, or else ISO 8859-1, which is what Kafka assumes.
func decodeText(data []byte) (text string, err error) {
	switch decoded := textfile.Decode(data); {
	case len(data) > MaxFileSize:
		return "", fmt.Errorf("larger than %d bytes; expected key=value lines", MaxFileSize)
	case utf8.Valid(decoded):
		text = string(decoded)
	default:
		var b strings.Builder
		for _, c := range decoded {
			b.WriteRune(rune(c))
		}
		text = b.String()
	}
	if strings.Contains(text, "\x00") {
		return "", errors.New("not a text file; save it as UTF-8 with key=value lines")
	}
	// Concatenated files have a byte order mark at the start of a later line, too.
	return strings.ReplaceAll(strings.TrimLeft(text, "\ufeff"), "\n\ufeff", "\n"), nil
}

// continues reports whether a line ends in a backslash that is not itself escaped.
func continues(text string) bool { return (len(text)-len(strings.TrimRight(text, `\`)))%2 == 1 }

// splitEntry splits an entry at its first unescaped "=", ":" or blank.
func splitEntry(entry string) (key, value string) {
	for i := 0; i < len(entry); i++ {
		if entry[i] == '\\' {
			i++
		} else if strings.IndexByte("=:"+blanks, entry[i]) >= 0 {
			value = strings.TrimLeft(entry[i:], blanks)
			if value != "" && (value[0] == '=' || value[0] == ':') {
				value = strings.TrimLeft(value[1:], blanks)
			}
			return entry[:i], value
		}
	}
	return entry, ""
}

// unescape resolves backslash escapes. ok is false for a malformed \uXXXX.
func unescape(text string) (out string, ok bool) {
	var b strings.Builder
	for {
		before, rest, _ := strings.Cut(text, `\`)
		b.WriteString(before)
		if rest == "" {
			return b.String(), true
		}
		text = rest[1:]
		switch at := strings.IndexByte("tnrf", rest[0]); {
		case at >= 0:
			b.WriteByte("\t\n\r\f"[at])
		case rest[0] == 'u':
			r, ok := codeUnit(text)
			if !ok {
				return "", false
			}
			text = text[4:]
			if next, escaped := strings.CutPrefix(text, `\u`); escaped {
				if low, ok := codeUnit(next); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
					r, text = utf16.DecodeRune(r, low), next[4:]
				}
			}
			b.WriteRune(r)
		default:
			b.WriteByte(rest[0])
		}
	}
}

// codeUnit parses the four hex digits at the start of text.
func codeUnit(text string) (rune, bool) {
	if len(text) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(text[:4], 16, 16)
	return rune(n), err == nil
}
