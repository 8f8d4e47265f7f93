package metric

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxValue is the length from which a label value is shortened. Every topic name fits.
const maxValue = 255

// Name returns the name of a series. labels alternates between label names and their unescaped values.
func Name(family string, labels ...string) string {
	if len(labels)%2 != 0 {
		panic("BUG: label without a value in " + family)
	}
	if len(labels) == 0 {
		return family
	}
	var b strings.Builder
	b.WriteString(family)
	separator := byte('{')
	for i := 0; i < len(labels); i += 2 {
		b.WriteByte(separator)
		b.WriteString(labels[i])
		b.WriteString(`="`)
		b.WriteString(Escape(labels[i+1]))
		b.WriteByte('"')
		separator = ','
	}
	b.WriteByte('}')
	return b.String()
}

// Escape returns a label value as it stands between the quotes. The text format has escapes only for the
// backslash, the quote and the line feed. Other unprintable characters and invalid UTF-8 become the visible text
// \xHH, as does a backslash before an x, which would be ambiguous. A long value ends in \x.. and a hash.
func Escape(value string) string {
	if len(value) <= maxValue && !strings.ContainsFunc(value, special) {
		return value
	}
	var b strings.Builder
	for rest := value; rest != ""; {
		if b.Len() >= maxValue {
			sum := sha256.Sum256([]byte(value))
			return fmt.Sprintf(`%s\\x..%x`, b.String(), sum[:12])
		}
		r, n := utf8.DecodeRuneInString(rest)
		switch {
		case !special(r):
			b.WriteRune(r)
		case r == '\n':
			b.WriteString(`\n`)
		case r == '"', r == '\\' && !strings.HasPrefix(rest, `\x`):
			b.WriteByte('\\')
			b.WriteRune(r)
		default:
			for _, c := range []byte(rest[:n]) {
				fmt.Fprintf(&b, `\\x%02x`, c)
			}
		}
		rest = rest[n:]
	}
	return b.String()
}

func special(r rune) bool {
	return r == '"' || r == '\\' || r == utf8.RuneError || !unicode.IsGraphic(r)
}

// Sample writes one sample. It is for functions given to Set.RegisterMetricsWriter, which may write families in
// any order, since Page sorts them.
func Sample[T int | int32 | int64 | uint64 | float64](w io.Writer, value T, family string, labels ...string) {
	_, _ = io.WriteString(w, Name(family, labels...)+" "+strconv.FormatFloat(float64(value), 'f', -1, 64)+"\n")
}
