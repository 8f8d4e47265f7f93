package loader

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/config"
)

const (
	keyProviders    = "config.providers"
	providerPackage = "org.apache.kafka.common.config.provider."
)

// providerReference matches ${PROVIDER:[PATH:]KEY}.
var providerReference = regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)

// providers are Kafka's file, directory and environment config providers. They see only what an operator has
// written: no value from a request may reach them.
type providers struct {
	given    Given
	settings map[string]string // unresolved
	values   []string          // every resolved value, for redaction
}

// resolve expands the references to declared providers, without recursion. Kafka leaves an unresolvable reference as
// literal text; here it is an error, since that text could end up as a password.
func (p *providers) resolve(text string) (out string, problem error) {
	out = providerReference.ReplaceAllStringFunc(text, func(reference string) string {
		m := providerReference.FindStringSubmatch(reference)
		if !slices.Contains(config.Elements(p.settings[keyProviders]), m[1]) {
			return reference
		}
		value, err := p.lookup(keyProviders+"."+m[1], m[2], m[3])
		if err != nil {
			problem = cmp.Or(problem, fmt.Errorf("cannot resolve %s: %w", reference, err))
		}
		p.values = append(p.values, value)
		return value
	})
	if out != text {
		out = strings.TrimSpace(out)
	}
	return out, problem
}

func (p *providers) lookup(provider, location, key string) (string, error) {
	switch p.settings[provider+".class"] {
	case providerPackage + "EnvVarConfigProvider":
		if location != "" {
			return "", errors.New("a variable has no path or default; write ${PROVIDER:NAME}")
		}
		return p.variable(provider, key)
	case providerPackage + "DirectoryConfigProvider":
		if location == "" || key != path.Base(key) {
			return "", errors.New("write ${PROVIDER:DIRECTORY:FILE}")
		}
		return p.file(provider, path.Join(location, key))
	case providerPackage + "FileConfigProvider":
		if location == "" {
			return "", errors.New("write ${PROVIDER:FILE:KEY}")
		}
		return p.property(provider, location, key)
	}
	return "", fmt.Errorf("only Kafka's own config providers are built in; set %s.class to %sFileConfigProvider, "+
		"DirectoryConfigProvider or EnvVarConfigProvider", provider, providerPackage)
}

func (p *providers) variable(provider, name string) (string, error) {
	key := provider + ".param.allowlist.pattern"
	if pattern, set := p.settings[key]; set {
		allowed, err := regexp.MatchString("^(?:"+pattern+")$", name)
		if !allowed {
			return "", fmt.Errorf("%s: %w", key, cmp.Or(err, errors.New("the variable does not match")))
		}
	}
	if !slices.ContainsFunc(p.given.Environ, func(e string) bool { return strings.HasPrefix(e, name+"=") }) {
		return "", errors.New("the variable is not set")
	}
	return p.given.Env(name), nil
}

func (p *providers) file(provider, name string) (string, error) {
	key := provider + ".param.allowed.paths"
	contains := func(dir string) bool {
		return strings.HasPrefix(path.Clean(name)+"/", strings.TrimSuffix(path.Clean(dir), "/")+"/")
	}
	if allowed := config.Elements(p.settings[key]); len(allowed) > 0 && !slices.ContainsFunc(allowed, contains) {
		return "", fmt.Errorf("the path is not in %s", key)
	}
	return p.given.readText(name)
}

func (p *providers) property(provider, file, key string) (string, error) {
	text, err := p.file(provider, file)
	if err != nil {
		return "", err
	}
	lines, err := parseProperties([]byte(text))
	for _, l := range slices.Backward(lines) {
		if l.key == key {
			return l.value, err
		}
	}
	return "", cmp.Or(err, errors.New("the file has no such key"))
}

// Resolve replaces the references to config providers in a client's properties.
func (g Given) Resolve(properties map[string]string) (err error) {
	p := providers{given: g, settings: maps.Clone(properties)}
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if properties[key], err = p.resolve(properties[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// resolveReferences replaces the references in the properties that it has not replaced before.
func (l *loader) resolveReferences() error {
	l.providers.given, l.providers.settings = l.given, map[string]string{}
	for key, p := range l.properties {
		l.providers.settings[key] = p.value
	}
	for _, key := range slices.Sorted(maps.Keys(l.providers.settings)) {
		p := l.properties[key]
		if p == l.resolved[key] || (!config.IsBrokerConfig(key) && optionOfKey(key) == nil) {
			continue
		}
		value, err := l.providers.resolve(p.value)
		if err != nil {
			return fmt.Errorf("%s: %w", p.origin, err)
		}
		if value != p.value {
			p.value = value
			l.properties[key], l.resolved[key] = p, p
			l.s.Provided = append(l.s.Provided, key)
		}
	}
	return nil
}

// redacted hides the values from config providers in err and in the notices of s.
func (p *providers) redacted(s *config.Settings, err error) (*config.Settings, error) {
	switch {
	case len(p.values) == 0:
		return s, err
	case err != nil:
		return nil, errors.New(config.Redact(err.Error(), p.values))
	}
	for _, n := range s.Notices {
		for i, a := range n.Attrs {
			if a.Value.Kind() == slog.KindString {
				n.Attrs[i] = slog.String(a.Key, config.Redact(a.Value.String(), p.values))
			}
		}
	}
	return s, nil
}
