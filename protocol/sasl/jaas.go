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
	Options map[string]string
}

// ParseJAAS parses one login module: CLASS FLAG KEY="VALUE" ... ;
// Its errors give positions, since the text contains passwords.
func ParseJAAS(text string) (*LoginModule, error) {
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	flags := []string{"required", "requisite", "sufficient", "optional"}
	if len(tokens) < 2 || !tokens[0].isValue() || !slices.Contains(flags, strings.ToLower(tokens[1].text)) {
		return nil, errors.New(`expected a login module and its flag, as in PlainLoginModule required KEY="VALUE";`)
	}
	class := tokens[0].text
	m := &LoginModule{Class: class[strings.LastIndexByte(class, '.')+1:], Options: map[string]string{}}
	for tokens = tokens[2:]; len(tokens) > 0 && tokens[0].symbol != ';'; tokens = tokens[3:] {
		if len(tokens) < 3 || !tokens[0].isValue() || tokens[1].symbol != '=' || !tokens[2].isValue() {
			return nil, fmt.Errorf(`expected KEY="VALUE" at character %d`, tokens[0].at+1)
		}
		m.Options[tokens[0].text] = tokens[2].text
	}
	switch {
	case len(tokens) == 0:
		return nil, errors.New("the login module does not end with a semicolon")
	case len(tokens) > 1:
		return nil, fmt.Errorf("unexpected text at character %d; give one login module", tokens[1].at+1)
	}
	return m, nil
}

// token is a word, a quoted string, or one of the symbols = and ;.
type token struct {
	text   string
	symbol byte
	at     int
}

func (t token) isValue() bool { return t.symbol == 0 }

func tokenize(text string) (out []token, err error) {
	for at := 0; at < len(text); {
		rest, size := text[at:], 1
		switch c := rest[0]; {
		case c <= ' ':
		case strings.HasPrefix(rest, "//"):
			size = indexOrEnd(rest, "\r\n")
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				return nil, fmt.Errorf("the comment at character %d does not end", at+1)
			}
			size = end + 4
		case c == '=' || c == ';':
			out = append(out, token{symbol: c, at: at})
		case c == '"' || c == '\'':
			var value string
			if value, size = unquote(rest); size == 0 {
				return nil, fmt.Errorf("the quote at character %d is not closed", at+1)
			}
			out = append(out, token{text: value, at: at})
		default:
			size = indexOrEnd(rest, " \t\r\n=;\"'")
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
