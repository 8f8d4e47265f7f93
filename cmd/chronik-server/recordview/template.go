package recordview

import (
	"strconv"
	"strings"
)

const verbHelp = "use %k, %v, %h, %t, %p, %o, %d, %K, %V, %{EXPRESSION} or %%"

// verbs are those of rpk and kcat that stand for an expression.
var verbs = map[byte]string{'t': "topic", 'p': "partition", 'o': "offset", 'd': "timestamp", 'T': "timestamp"}

// Segment is a piece of an output template: a literal text, or else a field.
type Segment struct {
	Literal string
	Field   func(*View) (string, error)
}

// ParseTemplate reads a format such as `%o %{value.id}\n`.
func ParseTemplate(text string) (segments []Segment, err error) {
	if len(text) > maxSource {
		return nil, invalid("the template exceeds %d bytes", maxSource)
	}
	if !strings.Contains(text, "%") {
		return nil, invalid("the template has no field; %s", verbHelp)
	}
	for text != "" && err == nil {
		var s Segment
		switch at := strings.IndexAny(text+"%", `%\`); {
		case at > 0:
			s.Literal, text = text[:at], text[at:]
		case strings.HasPrefix(text, "%%"):
			s.Literal, text = "%", text[2:]
		case text[0] == '%':
			s, text, err = cutField(text[1:])
		default:
			s, text, err = cutEscape(text)
		}
		segments = append(segments, s)
	}
	return segments, err
}

func cutEscape(text string) (Segment, string, error) {
	r, multibyte, rest, err := strconv.UnquoteChar(text, '"')
	if err != nil {
		return Segment{}, "", invalid(`invalid escape %.2s; use \n, \r, \t, \xNN or \\`, text)
	}
	if multibyte {
		return Segment{Literal: string(r)}, rest, nil
	}
	return Segment{Literal: string([]byte{byte(r)})}, rest, nil
}

func cutField(text string) (s Segment, rest string, err error) {
	if text == "" {
		return s, "", invalid("the template ends with %%; %s", verbHelp)
	}
	verb, rest := text[0], text[1:]
	source, known := verbs[verb]
	switch {
	case verb == '{':
		source, rest, known = cutExpression(rest, '}')
		if !known {
			return s, "", invalid("%%{ lacks its }")
		}
	case strings.HasPrefix(rest, "{"):
		return s, "", invalid(`modifiers after %%%c are not supported; use %%{EXPRESSION}, or \x7b for a brace`, verb)
	case verb == 'k':
		s.Field = KeyPart.text
	case verb == 'v' || verb == 's':
		s.Field = ValuePart.text
	case verb == 'K':
		s.Field = KeyPart.size
	case verb == 'V' || verb == 'S':
		s.Field = ValuePart.size
	case verb == 'h':
		s.Field = headerList
	case !known:
		return s, "", invalid("unknown verb %%%.1s; %s", text, verbHelp)
	}
	if known {
		var x *Expr
		x, err = Compile(source)
		s.Field = x.Text
	}
	return s, rest, err
}

func (p Part) text(v *View) (string, error) { return string(v.Readable(p)), nil }

func (p Part) size(v *View) (string, error) {
	if data := p.Of(v.Record); data != nil {
		return strconv.Itoa(len(data)), nil
	}
	return "-1", nil
}

func headerList(v *View) (string, error) {
	var list []string
	for _, h := range v.Record.Headers {
		if h.Value == nil {
			h.Value = []byte("NULL")
		}
		list = append(list, string(h.Key)+"="+string(h.Value))
	}
	return strings.Join(list, ","), nil
}
