package principal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// CertificateRules is the value of ssl.principal.mapping.rules. The first rule that matches applies.
type CertificateRules []certificateRule

type certificateRule struct {
	whole *regexp.Regexp // nil: DEFAULT
	substitution
}

// certificateRuleSyntax matches the first rule of a list. Like Kafka, it ignores what follows the flag.
var certificateRuleSyntax = regexp.MustCompile(
	`^\s*(?:DEFAULT\s*|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?)[^,]*)(?:,\s*|$)`)

// ParseCertificateRules parses rules of the forms DEFAULT and RULE:pattern/replacement/[LU], separated by commas.
func ParseCertificateRules(text string) (CertificateRules, error) {
	if strings.TrimSpace(text) == "" {
		text = "DEFAULT"
	}
	var rules CertificateRules
	for text != "" {
		m := certificateRuleSyntax.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("invalid rule at %q; use DEFAULT or RULE:pattern/replacement/[LU]", text)
		}
		text = text[len(m[0]):]
		var r certificateRule
		if strings.HasPrefix(strings.TrimSpace(m[0]), "RULE:") {
			var err error
			r.substitution, err = newSubstitution(m[1], m[2], m[3])
			if err == nil {
				r.whole, err = compileWhole(m[1])
			}
			if err != nil {
				return nil, err
			}
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// User returns the user name for a distinguished name. It is never empty.
func (rules CertificateRules) User(name string) (string, error) {
	for _, r := range rules {
		user := name
		if r.whole != nil {
			if !r.whole.MatchString(name) {
				continue
			}
			user = r.changeCase(r.pattern.ReplaceAllString(name, r.template))
		}
		if user == "" {
			return "", fmt.Errorf("ssl.principal.mapping.rules maps %q to an empty name", name)
		}
		return user, nil
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches %q", name)
}

// substitution replaces the matches of a pattern, and then may change the case.
type substitution struct {
	pattern  *regexp.Regexp
	template string // for Regexp.Expand
	flag     string // L, U or empty
}

func newSubstitution(pattern, replacement, flag string) (substitution, error) {
	re, err := compile(pattern)
	if err != nil {
		return substitution{}, err
	}
	return substitution{re, template(replacement, re.NumSubexp()), flag}, nil
}

func (s substitution) changeCase(name string) string {
	switch s.flag {
	case "L":
		return strings.ToLower(name)
	case "U":
		return strings.ToUpper(name)
	}
	return name
}

func compile(pattern string) (*regexp.Regexp, error) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%w; patterns have RE2 syntax, without lookaround or backreferences", err)
	}
	return re, nil
}

// compileWhole compiles a pattern that must match a whole name.
func compileWhole(pattern string) (*regexp.Regexp, error) {
	if _, err := compile(pattern); err != nil { // alone, so that it cannot close the group around it
		return nil, err
	}
	return compile(`^(?:` + pattern + `)$`)
}

// template converts a Java replacement string. A reference to a group that does not exist is literal text.
func template(java string, groups int) string {
	var out strings.Builder
	for i := 0; i < len(java); i++ {
		if java[i] == '$' {
			rest := java[i+1:]
			if end := strings.IndexByte(rest, '}'); strings.HasPrefix(rest, "{") && end > 0 {
				out.WriteString("$" + rest[:end+1])
				i += end + 1
				continue
			}
			if digits := groupNumber(rest, groups); digits != "" {
				out.WriteString("${" + digits + "}")
				i += len(digits)
				continue
			}
		}
		if java[i] == '\\' && i+1 < len(java) {
			i++
		}
		if java[i] == '$' {
			out.WriteByte('$')
		}
		out.WriteByte(java[i])
	}
	return out.String()
}

// groupNumber returns the longest prefix of text that is the number of a group.
func groupNumber(text string, groups int) (digits string) {
	for end := 1; end <= len(text) && !strings.HasPrefix(digits, "0"); end++ {
		if n, err := strconv.ParseUint(text[:end], 10, 16); err != nil || int(n) > groups {
			break
		}
		digits = text[:end]
	}
	return digits
}
