package loader

import (
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

const (
	jaasProperty = "java.security.auth.login.config"
	keyJAAS      = "sasl.jaas.config"
	keyMechanism = "sasl.enabled.mechanisms"
)

// loginModules maps each built-in login module to its SASL mechanism. The SCRAM module has no broker-side options.
var loginModules = map[string]string{
	"org.apache.kafka.common.security.plain.PlainLoginModule":             sasl.Plain,
	"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule": sasl.OAuthBearer,
	"org.apache.kafka.common.security.scram.ScramLoginModule":             "SCRAM",
	"com.sun.security.auth.module.Krb5LoginModule":                        sasl.GSSAPI,
}

// javaProperties returns the system properties that Kafka's start scripts would give Java.
func (g Given) javaProperties() map[string]string {
	all := map[string]string{"/": "/", "file.separator": "/", "user.home": g.Env("HOME")}
	for _, name := range []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_OPTS", "EXTRA_ARGS"} {
		for word := range strings.FieldsSeq(g.Env(name)) {
			if definition, ok := strings.CutPrefix(word, "-D"); ok {
				key, value, _ := strings.Cut(definition, "=")
				all[key] = value
			}
		}
	}
	return all
}

// jaasFile returns the path of the JAAS file, or "".
func (g Given) jaasFile() string {
	return strings.TrimPrefix(strings.TrimPrefix(g.javaProperties()[jaasProperty], "="), "file:")
}

func (g Given) readText(name string) (string, error) {
	data, err := g.ReadFile(name)
	if err != nil {
		return "", err
	}
	return decodeText(data)
}

var javaPropertyReference = regexp.MustCompile(`\$\{[^{}]+\}`)

// LoginModules returns the modules of the first of the given sections that the JAAS file defines, with system properties
// expanded. It returns nil if the Java options name no file.
func (g Given) LoginModules(sections ...string) ([]*sasl.LoginModule, error) {
	if g.jaasFile() == "" {
		return nil, nil
	}
	var all map[string][]*sasl.LoginModule
	text, err := g.readText(g.jaasFile())
	if err == nil {
		all, err = sasl.ParseJAASFile(text)
	}
	var modules []*sasl.LoginModule
	if at := slices.IndexFunc(sections, func(name string) bool { return len(all[name]) > 0 }); at >= 0 {
		modules = all[sections[at]]
	}
	properties := g.javaProperties()
	for _, m := range modules {
		for key, text := range m.Options {
			m.Options[key] = javaPropertyReference.ReplaceAllStringFunc(text, func(reference string) string {
				value := properties[reference[2:len(reference)-1]]
				if value == "" {
					err = fmt.Errorf("option %q refers to an undefined property; add -DNAME=VALUE to KAFKA_OPTS", key)
				}
				return value
			})
		}
	}
	if err != nil {
		return nil, fmt.Errorf("JAAS file %s: %w", g.jaasFile(), err)
	}
	return modules, nil
}

// jaas turns the JAAS file into sasl.jaas.config for each mechanism of a listener that has none of its own.
func (l *loader) jaas() {
	listeners, _ := l.s.Listeners() // checkListeners reports an error
	for _, x := range listeners {
		if !x.Protocol.SASL() || l.given.jaasFile() == "" {
			continue
		}
		if err := l.listenerJAAS(x); err != nil {
			l.fail("%w", err)
			return
		}
	}
}

// listenerJAAS applies the JAAS file to one listener. An unusable file is an error only for GSSAPI, which needs a
// keytab. The other mechanisms work without the file, as they did in the releases that ignored it.
func (l *loader) listenerJAAS(x config.Listener) error {
	name, enabled := strings.ToLower(x.Name), x.Setting(keyMechanism).List()
	byDefault := len(enabled) == 0
	if byDefault {
		enabled = []string{sasl.GSSAPI} // Kafka's default
	}
	var wanted []string
	for _, mechanism := range enabled {
		switch shared := x.Setting(keyJAAS); {
		case strings.HasPrefix(mechanism, "SCRAM"), x.MechanismSetting(mechanism, keyJAAS) != shared:
		case configuresServer(shared.Value, mechanism):
			l.notice(slog.LevelWarn, "setting overrides the JAAS file, unlike in Kafka; remove one of them",
				slog.String("setting", shared.Name), slog.String("listener", x.Name))
		default:
			wanted = append(wanted, mechanism)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	modules, err := l.given.serverModules(name)
	if err != nil {
		if !byDefault && slices.Contains(wanted, sasl.GSSAPI) { // package auth refuses a listener without mechanisms
			return fmt.Errorf("listener %s: %w", x.Name, err)
		}
		l.notice(slog.LevelWarn, "ignoring the JAAS file of KAFKA_OPTS, so its users cannot log in; correct it, "+
			"or use sasl.jaas.config or --initial-users-file",
			slog.String("listener", x.Name), slog.String("error", err.Error()))
	}
	for _, mechanism := range wanted {
		if m := modules[mechanism]; m != nil {
			l.keep(listenerPrefix+name+"."+strings.ToLower(mechanism)+"."+keyJAAS, m.Config())
		}
	}
	if byDefault && modules[sasl.GSSAPI] != nil {
		l.keep(listenerPrefix+name+"."+keyMechanism, sasl.GSSAPI)
	}
	return nil
}

// serverOptions maps a mechanism to the prefix of the options that a node reads from its login module.
var serverOptions = map[string]string{sasl.Plain: "user_", sasl.GSSAPI: "keyTab", sasl.OAuthBearer: "ssl.truststore."}

// configuresServer reports whether a value of sasl.jaas.config contains server-side options for the mechanism.
func configuresServer(text, mechanism string) bool {
	m, err := sasl.ParseJAAS(text)
	prefix, known := serverOptions[mechanism]
	return err == nil && known &&
		slices.ContainsFunc(slices.Sorted(maps.Keys(m.Options)), func(key string) bool { return strings.HasPrefix(key, prefix) })
}

// serverModules returns a listener's login modules by mechanism. A custom module could restrict the others, so it
// invalidates its whole section.
func (g Given) serverModules(listener string) (map[string]*sasl.LoginModule, error) {
	modules, err := g.LoginModules(listener+".KafkaServer", "KafkaServer")
	if err != nil {
		return nil, err
	}
	if len(modules) == 0 {
		return nil, fmt.Errorf("JAAS file %s has no KafkaServer section", g.jaasFile())
	}
	merged := map[string]*sasl.LoginModule{}
	for _, m := range slices.Backward(modules) { // the first module with an option decides
		mechanism := loginModules[m.Package+m.Class]
		switch {
		case mechanism == "":
			return nil, fmt.Errorf("JAAS file %s: Java login modules cannot be loaded; use only %s",
				g.jaasFile(), strings.Join(slices.Sorted(maps.Keys(loginModules)), ", "))
		case merged[mechanism] == nil:
			merged[mechanism] = m
		default:
			maps.Copy(merged[mechanism].Options, m.Options)
		}
	}
	return merged, nil
}
