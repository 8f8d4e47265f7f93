package uniprop

import (
	"bytes"
	"cmp"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
	"regexp/syntax"
	"strings"
	"sync"
)

//go:generate go run ./gen -ucd /usr/share/unicode -out properties.txt.gz

//go:embed properties.txt.gz
var compressed []byte

var table = sync.OnceValue(func() map[string]string {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	var text []byte
	if err == nil {
		text, err = io.ReadAll(r)
	}
	if err != nil {
		panic("BUG: corrupt table of Unicode properties: " + err.Error())
	}
	classes := map[string]string{}
	for line := range strings.Lines(string(text)) {
		keys, class, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		for key := range strings.FieldsSeq(keys) {
			classes[key] = class
		}
	}
	return classes
})

const (
	ignorable     = `\x00-\x08\x0e-\x1b\x7f-\x9f\p{Cf}`
	unknownScript = `\p{Cn}\p{Co}\p{Cs}`
)

// java has the names that only Java knows. Each class is a union of the table's keys and of Go's syntax.
var java = map[string]string{
	"all": `\p{Any}`, "l1": `\x00-\xff`, "ld": `\pL\p{Nd}`,
	"alnum": `0-9A-Za-z`, "blank": `\t\x20`, "graph": `!-~`, "print": `\x20-~`, "xdigit": `0-9A-Fa-f`,

	"isalnum": `alphabetic \p{Nd}`, "isblank": `\t\p{Zs}`, "isword": `alphabetic \pM\p{Nd}\p{Pc} joincontrol`,
	"isgraph": `\pL\pM\pN\pP\pS\p{Cf}\p{Co}`, "isprint": `\pL\pM\pN\pP\pS\p{Cf}\p{Co}\p{Zs}`,
	"ishexdigit": `\p{Nd} hexdigit`, "isxdigit": `\p{Nd} hexdigit`, "istitlecase": `\p{Lt}`,

	"javaalphabetic": "alphabetic", "javadefined": `\p{Assigned}`, "javadigit": `\p{Nd}`, "javaideographic": "ideographic",
	"javaidentifierignorable": ignorable, "javaisocontrol": `\p{Cc}`, "javaletter": `\pL`, "javaletterordigit": `\pL\p{Nd}`,
	"javalowercase": "lowercase", "javauppercase": "uppercase", "javatitlecase": `\p{Lt}`,
	"javamirrored": "bidimirrored", "javaspacechar": `\pZ`,
	"javawhitespace":             `\t-\r\x1c-\x20\x{1680}\x{2000}-\x{2006}\x{2008}-\x{200a}\x{2028}\x{2029}\x{205f}\x{3000}`,
	"javajavaidentifierstart":    `\pL\p{Nl}\p{Sc}\p{Pc}`,
	"javajavaidentifierpart":     `\pL\p{Nl}\p{Sc}\p{Pc}\p{Nd}\p{Mc}\p{Mn}` + ignorable,
	"javaunicodeidentifierstart": `idstart \x{2e2f}`,
	"javaunicodeidentifierpart":  `idcontinue \x{2e2f}` + ignorable,
}

// Key is a name without case and separators, which Unicode says to ignore.
func Key(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// Class returns the characters that have a property, or those that lack it, in package regexp's syntax. The result can
// stand anywhere between the brackets of a class.
func Class(name string, negated bool) (string, error) {
	name, inverted := strings.CutPrefix(name, "^")
	class := lookUp(name)
	if class == "" {
		return "", fmt.Errorf("unknown property %.60q", name)
	}
	if negated != inverted {
		class = complement(class)
	}
	if (strings.HasPrefix(class, `\p{`) && strings.IndexByte(class, '}') == len(class)-1) || strings.HasPrefix(class, `\P{`) {
		return class, nil
	}
	return `\P{Any}` + class + `\P{Any}`, nil // empty classes, so that a "-" beside it makes no range
}

func lookUp(name string) string {
	if name == "Punct" { // Java's has symbols such as $ and +; Unicode's has no ASCII symbols
		return "\\pP$+<=>\\^`|~"
	}
	key := Key(name)
	property, value, qualified := strings.Cut(key, "=")
	if !qualified {
		return unqualified(key)
	}
	if (property == "scx" || property == "scriptextensions") && script(value) == unknownScript {
		return unknownScript
	}
	switch property {
	case "gc", "generalcategory":
		return builtin(value)
	case "sc", "script":
		return script(value)
	case "scx", "scriptextensions":
		return table()["scx="+value]
	case "blk", "block":
		return table()["blk="+value]
	}
	return ""
}

func script(name string) string {
	if name == "unknown" || name == "zzzz" {
		return unknownScript
	}
	if class := builtin(name); class != "" {
		return class
	}
	return table()["sc="+name]
}

// unqualified resolves a name without "property=". ECMA-262's meaning takes precedence over Java's, in which Alpha,
// Lower, Upper and Space are ASCII.
func unqualified(key string) string {
	if class := script(key); class != "" {
		return class
	}
	if class := table()[key]; class != "" {
		return class
	}
	if parts := java[key]; parts != "" {
		var class strings.Builder
		for part := range strings.FieldsSeq(parts) {
			class.WriteString(cmp.Or(table()[part], part))
		}
		return class.String()
	}
	if block, ok := strings.CutPrefix(key, "in"); ok {
		return table()["blk="+block]
	}
	if rest, ok := strings.CutPrefix(key, "is"); ok && !strings.HasPrefix(rest, "is") {
		return unqualified(rest)
	}
	return ""
}

// builtin returns the class for a name that package regexp knows, or "".
func builtin(name string) string {
	class := `\p{` + name + `}`
	if _, err := syntax.Parse(class, syntax.Perl); err != nil || strings.ContainsAny(name, "^}") {
		return ""
	}
	return class
}

func complement(class string) string {
	if name, ok := strings.CutPrefix(class, `\p{`); ok && strings.IndexByte(name, '}') == len(name)-1 {
		return `\P{` + name
	}
	re, err := syntax.Parse("[^"+class+"]", syntax.Perl)
	if err != nil || re.Op != syntax.OpCharClass {
		panic("BUG: invalid character class " + class)
	}
	var out []byte
	for i := 0; i < len(re.Rune); i += 2 {
		out = fmt.Appendf(out, `\x{%x}-\x{%x}`, re.Rune[i], re.Rune[i+1])
	}
	return string(out)
}
