package sasl

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// LoginModule is the value of sasl.jaas.config.
type LoginModule struct {
	// Class is the name of the Java class without its package, such as PlainLoginModule.
	Class   string
	Package string // with its last dot
	Options map[string]string
}

// ParseJAAS parses one login module: CLASS FLAG KEY="VALUE" ... ;
// Its errors report positions and never quote the text, which contains passwords.
func ParseJAAS(text string) (*LoginModule, error) {
	source := jaasSource{text: text}
	tokens, err := source.tokenize()
	if err != nil {
		return nil, err
	}
	m, rest, err := source.module(tokens)
	if len(rest) > 0 {
		return nil, fmt.Errorf("unexpected text at %s; give one login module", source.position(rest[0].at))
	}
	return m, err
}

// jaasSource is the text of a setting or of a file.
type jaasSource struct {
	text string
	file bool
}

func (s jaasSource) position(at int) string {
	if s.file {
		return fmt.Sprint("line ", 1+strings.Count(s.text[:at], "\n"))
	}
	return fmt.Sprint("character ", at+1)
}

// module parses the first login module, and returns the tokens after it.
func (s jaasSource) module(tokens []token) (*LoginModule, []token, error) {
	flags := []string{"required", "requisite", "sufficient", "optional"}
	if len(tokens) < 2 || !tokens[0].isValue() || !slices.Contains(flags, strings.ToLower(tokens[1].text)) {
		return nil, nil, errors.New(`expected a login module and its flag, as in PlainLoginModule required KEY="VALUE";`)
	}
	class := tokens[0].text
	dot := strings.LastIndexByte(class, '.') + 1
	m := &LoginModule{Class: class[dot:], Package: class[:dot], Options: map[string]string{}}
	for tokens = tokens[2:]; len(tokens) > 0 && tokens[0].symbol != ';'; tokens = tokens[3:] {
		if len(tokens) < 3 || !tokens[0].isValue() || tokens[1].symbol != '=' || !tokens[2].isValue() {
			return nil, nil, fmt.Errorf(`expected KEY="VALUE" at %s`, s.position(tokens[0].at))
		}
		m.Options[tokens[0].text] = tokens[2].text
	}
	if len(tokens) == 0 {
		return nil, nil, errors.New("the login module does not end with a semicolon")
	}
	return m, tokens[1:], nil
}

// token is a word, a quoted string, or a symbol.
type token struct {
	text   string
	symbol byte
	at     int
}

func (t token) isValue() bool { return t.symbol == 0 }

func (s jaasSource) tokenize() (out []token, err error) {
	text, symbols := s.text, "=;"
	if s.file {
		symbols += "{}/#" // as in Java, a single / starts a comment, and # is an error
	}
	for at := 0; at < len(text); {
		rest, size := text[at:], 1
		switch c := rest[0]; {
		case c <= ' ':
		case strings.HasPrefix(rest, "//"), s.file && c == '/' && !strings.HasPrefix(rest, "/*"):
			size = indexOrEnd(rest, "\r\n")
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				return nil, fmt.Errorf("the comment at %s does not end", s.position(at))
			}
			size = end + 4
		case s.file && c == '#':
			return nil, fmt.Errorf("unexpected # at %s; comments begin with //", s.position(at))
		case strings.IndexByte(symbols, c) >= 0:
			out = append(out, token{symbol: c, at: at})
		case c == '"' || c == '\'':
			var value string
			value, size = unquote(rest)
			if size == 0 || (s.file && strings.Contains(rest[:size], "\n")) {
				return nil, fmt.Errorf("the quote at %s is not closed", s.position(at))
			}
			out = append(out, token{text: value, at: at})
		default:
			size = indexOrEnd(rest, " \t\r\n\"'"+symbols)
			out = append(out, token{text: rest[:size], at: at})
		}
		at += size
	}
	return out, nil
}

func indexOrEnd(text, chars string) int {
	if at := strings.IndexAny(text, chars); at >= 0 {
		return at
	}
	return len(text)
}

// unquote reads the quoted string at the start of text, with the escapes of Java's StreamTokenizer. size is 0 if
// it does not end.
func unquote(text string) (value string, size int) {
	var out []byte
	for i := 1; i < len(text); i++ {
		c := text[i]
		if c == text[0] {
			return string(out), i + 1
		}
		if c != '\\' || i+1 == len(text) {
			out = append(out, c)
			continue
		}
		i++
		octal, digits := rune(0), 0
		for ; digits < 3 && octal < 0o40 && i+digits < len(text) && text[i+digits]&^7 == '0'; digits++ {
			octal = octal<<3 | rune(text[i+digits]&7)
		}
		if at := strings.IndexByte("abfnrtv", text[i]); at >= 0 {
			out = append(out, "\a\b\f\n\r\t\v"[at])
		} else if digits > 0 {
			out, i = append(out, string(octal)...), i+digits-1
		} else {
			out = append(out, text[i])
		}
	}
	return "", 0
}
