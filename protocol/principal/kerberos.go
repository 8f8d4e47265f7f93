package principal

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// KerberosRules is the value of sasl.kerberos.principal.to.local.rules. The first rule that matches applies.
type KerberosRules []kerberosRule

type kerberosRule struct {
	components int // 0: DEFAULT
	format     string
	whole      *regexp.Regexp // nil: any name matches
	all        bool           // replace each match, not only the first
	substitution
}

var (
	kerberosRuleSyntax = regexp.MustCompile(
		`^RULE:\[([12]):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)$`)
	parameter = regexp.MustCompile(`\$\d*`)
)

// ParseKerberosRules parses rules of the forms DEFAULT and RULE:[n:format](pattern)s/from/to/g/[LU], separated by
// commas.
func ParseKerberosRules(text string) (rules KerberosRules, err error) {
	for rule := range strings.SplitSeq(text, ",") {
		rule = strings.TrimSpace(rule)
		if rule == "DEFAULT" {
			rules = append(rules, kerberosRule{})
			continue
		}
		m := kerberosRuleSyntax.FindStringSubmatch(rule)
		if m == nil {
			return nil, fmt.Errorf("invalid rule %q; use DEFAULT or RULE:[n:format](pattern)s/from/to/g/[LU]", rule)
		}
		r := kerberosRule{components: int(m[1][0] - '0'), format: m[2], all: m[8] != ""}
		for _, p := range parameter.FindAllString(r.format, -1) {
			if n, err := strconv.Atoi(p[1:]); err != nil || n > r.components {
				return nil, fmt.Errorf("rule %q: %s is not one of $0 to $%d", rule, p, r.components)
			}
		}
		if m[3] != "" {
			r.whole, err = compileWhole(m[4])
		}
		if m[5] != "" && err == nil {
			r.substitution, err = newSubstitution(m[6], m[7], "")
		}
		if err != nil {
			return nil, err
		}
		r.flag = m[9]
		rules = append(rules, r)
	}
	return rules, nil
}

// User returns the user name for a Kerberos principal. DEFAULT applies to the principals of ownRealm only.
func (rules KerberosRules) User(components []string, realm, ownRealm string) (string, error) {
	name, parts := strings.Join(components, "/")+"@"+realm, append([]string{realm}, components...)
	if len(components) < 1 || len(components) > 2 || slices.ContainsFunc(parts, isNotSimple) {
		return "", fmt.Errorf("malformed Kerberos name %q", name)
	}
	for _, r := range rules {
		if r.components == 0 && realm == ownRealm {
			return components[0], nil
		}
		if r.components != len(components) {
			continue
		}
		user := parameter.ReplaceAllStringFunc(r.format, func(p string) string {
			n, _ := strconv.Atoi(p[1:]) // checked by the parser
			return parts[n]
		})
		if r.whole != nil && !r.whole.MatchString(user) {
			continue
		}
		user = r.changeCase(r.replace(user))
		if isNotSimple(user) {
			return "", fmt.Errorf("sasl.kerberos.principal.to.local.rules maps %q to %q, which is not a simple name",
				name, user)
		}
		return user, nil
	}
	return "", fmt.Errorf("no rule of sasl.kerberos.principal.to.local.rules matches %q", name)
}

func isNotSimple(name string) bool { return name == "" || strings.ContainsAny(name, "/@") }

func (r kerberosRule) replace(name string) string {
	if r.pattern == nil {
		return name
	}
	if r.all {
		return r.pattern.ReplaceAllString(name, r.template)
	}
	at := r.pattern.FindStringSubmatchIndex(name)
	if at == nil {
		return name
	}
	return string(r.pattern.ExpandString([]byte(name[:at[0]]), r.template, name, at)) + name[at[1]:]
}
