package loader

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/textfile"
)

// This file turns the users and certificates of Bitnami's image into settings. Explicit settings have precedence, and
// that image's default passwords are never used.

var (
	bitnamiVariable = regexp.MustCompile(`^KAFKA_(CLIENT_(USERS|PASSWORDS)|` +
		`CERTIFICATE_PASSWORD|MOUNTED_CONF_DIR|TLS_(TYPE|TRUSTSTORE|(\w+_)?CLIENT_AUTH))(_FILE)?$`)
	bitnamiUserName = regexp.MustCompile(`^[\w.@-]+$`)
)

// bitnamiPaths returns where a config file may be mounted.
func (l *loader) bitnamiPaths(name string) []string {
	return []string{path.Join(cmp.Or(l.given.Env("KAFKA_MOUNTED_CONF_DIR"), "/bitnami/kafka/config"), name),
		path.Join("/opt/bitnami/kafka/config", name)}
}

// bitnamiValue returns the content of the file that NAME_FILE names, or else the variable.
func (l *loader) bitnamiValue(name string) string {
	file := l.given.Env(name + "_FILE")
	if file == "" {
		return l.given.Env(name)
	}
	text, err := l.given.ReadFile(file)
	if err != nil {
		l.fail("%s_FILE: %w", name, err)
	}
	return strings.TrimRight(string(textfile.Decode(text)), "\r\n")
}

// putDefault sets a property that no source has set.
func (l *loader) putDefault(key, value, origin string) {
	if _, set := l.properties[key]; !set && value != "" {
		l.properties[key] = setting{value, origin, rankFile}
	}
}

func (l *loader) readBitnami() {
	var withTLS, withSASL []string
	controllers := config.Elements(strings.ToUpper(l.properties["controller.listener.names"].value))
	for _, entry := range config.Elements(l.properties[keyListeners].value) {
		name := listenerName(entry)
		if slices.Contains(controllers, name) {
			continue
		}
		protocol := config.SecurityProtocol(l.protocolOf(name))
		if protocol.TLS() {
			withTLS = append(withTLS, name)
		}
		if protocol.SASL() {
			withSASL = append(withSASL, name)
		}
	}
	if len(withTLS) > 0 {
		l.bitnamiClientAuth(withTLS)
		l.bitnamiCertificates(withTLS)
	}
	if len(withSASL) > 0 {
		l.bitnamiJAASFile()
		l.bitnamiUsers(withSASL)
	} else if strings.EqualFold(l.properties["process.roles"].value, "controller") {
		l.bitnamiUsers(nil) // controllers form the cluster, and so store its SCRAM users
	}
}

func (l *loader) bitnamiCertificate(name string) string {
	return l.mountedFile(l.bitnamiPaths("certs/kafka." + name)...)
}

func (l *loader) bitnamiCertificates(listeners []string) {
	kind := strings.ToLower(cmp.Or(l.bitnamiValue("KAFKA_TLS_TYPE"), "JKS"))
	store := l.bitnamiCertificate("keystore." + kind)
	if store == "" {
		return
	}
	const passwordVariable = "KAFKA_CERTIFICATE_PASSWORD"
	password := l.bitnamiValue(passwordVariable)
	l.putDefault("ssl.key.password", password, passwordVariable)
	if kind != "pem" {
		l.putDefault("ssl.keystore.password", password, passwordVariable)
		l.putDefault("ssl.truststore.password", password, passwordVariable)
	}
	if l.properties["ssl.keystore.location"].value+l.properties["ssl.keystore.key"].value == "" {
		l.putDefault("ssl.keystore.location", store, store)
		l.putDefault(keyClientAuth, "required", store)
	}
	if slices.Contains(l.bitnamiPaths("certs/kafka.keystore.pem"), l.properties["ssl.keystore.location"].value) {
		l.putDefault("ssl.key.location", l.bitnamiCertificate("keystore.key"), store)
	}
	if l.properties["ssl.truststore.certificates"].value == "" {
		trusted := cmp.Or(l.given.Env("KAFKA_TLS_TRUSTSTORE_FILE"), l.bitnamiCertificate("truststore."+kind))
		l.putDefault("ssl.truststore.location", trusted, trusted)
	}
	// Bitnami's image also requires certificates if a setting names the key store. It adds nothing to its mounted config
	// file, and does not start without a trust store.
	trusts := l.properties["ssl.truststore.location"].value+l.properties["ssl.truststore.certificates"].value != ""
	if trusts && l.s.ConfigFile != l.bitnamiPaths("server.properties")[0] &&
		slices.ContainsFunc(listeners, func(name string) bool { return config.SecurityProtocol(l.protocolOf(name)) == config.SSL }) {
		l.putDefault(keyClientAuth, "required", store)
	}
	if l.properties[keyClientAuth].origin == store {
		l.notice(slog.LevelInfo, "SSL listeners require client certificates by default, as in Bitnami's image",
			slog.String(config.AdviceKey, "to admit clients without one, set KAFKA_TLS_CLIENT_AUTH=none"))
	}
}

const keyClientAuth = "ssl.client.auth"

// bitnamiClientAuth applies the variables for client certificates, wherever the key store is. Only
// "required" overrides a config file or counts outside the image, so that a stray variable lets nobody in.
func (l *loader) bitnamiClientAuth(listeners []string) {
	put := func(key, variable string) {
		switch value := strings.TrimSpace(l.bitnamiValue(variable)); {
		case strings.EqualFold(value, "required") && l.properties[key].rank <= rankFile:
			l.put(key, setting{value, variable, rankKafkaEnv})
		case l.s.InImage:
			l.putDefault(key, value, variable)
		case value != "":
			l.notice(slog.LevelWarn, "ignoring variable outside the container image", slog.String("setting", variable),
				slog.String(config.AdviceKey, "set "+key))
		}
	}
	put(keyClientAuth, "KAFKA_TLS_CLIENT_AUTH")
	for _, name := range listeners {
		put(listenerPrefix+strings.ToLower(name)+"."+keyClientAuth, "KAFKA_TLS_"+name+"_CLIENT_AUTH")
	}
}

// bitnamiJAASFile adds a mounted JAAS file to KAFKA_OPTS, unless that names one.
func (l *loader) bitnamiJAASFile() {
	opts := l.given.Env("KAFKA_OPTS")
	if l.given.jaasFile() != "" {
		return
	}
	if file := l.mountedFile(l.bitnamiPaths("kafka_jaas.conf")...); file != "" {
		l.given.Environ = append(slices.Clip(l.given.Environ), "KAFKA_OPTS="+opts+" -D"+jaasProperty+"="+file)
		l.putDefault(keyMechanism, bitnamiMechanisms, file)
	}
}

const bitnamiMechanisms = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"

// bitnamiLogins returns the passwords by user.
func (l *loader) bitnamiLogins() map[string]string {
	const usersVariable, passwordsVariable = "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS"
	list := func(name string) []string {
		return strings.FieldsFunc(l.bitnamiValue(name), func(r rune) bool { return r == ',' || r == ';' || r <= ' ' })
	}
	users := list(usersVariable)
	passwords := list(passwordsVariable)
	logins := map[string]string{}
	if len(users) == 0 && len(passwords) == 1 {
		users = []string{"user"}
	}
	switch {
	case len(users) > 0 && len(passwords) == 0:
		l.notice(slog.LevelWarn, "ignoring users without a password", slog.String("setting", usersVariable),
			slog.String(config.AdviceKey, "set "+passwordsVariable+", or use --initial-users-file"))
	case len(users) != len(passwords):
		l.fail("%s and %s differ in length; give each user one password without commas, semicolons or spaces",
			usersVariable, passwordsVariable)
	default:
		for i, name := range users {
			if !bitnamiUserName.MatchString(name) {
				l.fail("%s: invalid user name %q; use letters, digits and _.@-", usersVariable, name)
			}
			logins[name] = passwords[i]
		}
	}
	return logins
}

// bitnamiUsers defines the users for PLAIN at every start, and for SCRAM in a new cluster.
func (l *loader) bitnamiUsers(listeners []string) {
	const origin = "KAFKA_CLIENT_USERS"
	logins := l.bitnamiLogins()
	if len(logins) == 0 {
		return
	}
	l.addSource([]string{origin})
	mechanisms := cmp.Or(l.properties[keyMechanism].value, bitnamiMechanisms)
	if len(listeners) > 0 {
		l.putDefault(keyMechanism, mechanisms, origin)
	}
	module := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for _, name := range slices.Sorted(maps.Keys(logins)) {
		module += fmt.Sprintf(` user_%s="%s"`, name, escape.Replace(logins[name]))
		if strings.Contains(mechanisms, "SCRAM") {
			l.s.InitialUsers += name + "=" + logins[name] + "\n"
		}
	}
	if l.given.jaasFile() != "" || l.properties[keyJAAS].value != "" {
		return
	}
	for _, name := range listeners {
		if prefix := listenerPrefix + strings.ToLower(name); l.properties[prefix+".sasl.jaas.config"].value == "" {
			l.putDefault(prefix+".plain.sasl.jaas.config", module+";", origin)
		}
	}
}
