package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"path"
	"regexp"
	"slices"
	"strings"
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
	return strings.TrimRight(string(text), "\r\n")
}

// putDefault sets a property that no source has set.
func (l *loader) putDefault(key, value, origin string) {
	if _, set := l.properties[key]; !set && value != "" {
		l.properties[key] = setting{value, origin, rankFile}
	}
}

func (l *loader) readBitnami() {
	var withTLS, withSASL []string
	controllers := elements(strings.ToUpper(l.properties["controller.listener.names"].value))
	for _, entry := range elements(l.properties[keyListeners].value) {
		name := listenerName(entry)
		if slices.Contains(controllers, name) {
			continue
		}
		protocol := SecurityProtocol(l.protocolOf(name))
		if protocol.TLS() {
			withTLS = append(withTLS, name)
		}
		if protocol.SASL() {
			withSASL = append(withSASL, name)
		}
	}
	if len(withTLS) > 0 {
		l.bitnamiClientAuth(withTLS)
		l.bitnamiCertificates()
	}
	if len(withSASL) > 0 {
		l.bitnamiJAASFile()
		l.bitnamiUsers(withSASL)
	}
}

// bitnamiKeyStore returns the mounted key store, or "", and the extension of the stores.
func (l *loader) bitnamiKeyStore() (store, kind string) {
	kind = strings.ToLower(cmp.Or(l.bitnamiValue("KAFKA_TLS_TYPE"), "JKS"))
	return l.bitnamiCertificate("keystore." + kind), kind
}

func (l *loader) bitnamiCertificate(name string) string {
	return l.mountedFile(l.bitnamiPaths("certs/kafka." + name)...)
}

func (l *loader) bitnamiCertificates() {
	store, kind := l.bitnamiKeyStore()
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
		if kind == "pem" {
			l.putDefault("ssl.key.location", l.bitnamiCertificate("keystore.key"), store)
		}
	}
	if l.properties["ssl.truststore.certificates"].value == "" {
		trusted := cmp.Or(l.given.Env("KAFKA_TLS_TRUSTSTORE_FILE"), l.bitnamiCertificate("truststore."+kind))
		l.putDefault("ssl.truststore.location", trusted, trusted)
	}
}

const keyClientAuth = "ssl.client.auth"

// bitnamiClientAuth applies the variables for client certificates, wherever the key store is.
func (l *loader) bitnamiClientAuth(listeners []string) {
	put := func(key, variable string) {
		if l.s.InImage {
			l.putDefault(key, l.bitnamiValue(variable), variable)
		} else if l.given.Env(variable) != "" {
			l.notice(slog.LevelWarn, "ignoring variable outside the container image", slog.String("setting", variable),
				slog.String(AdviceKey, "set "+key))
		}
	}
	put(keyClientAuth, "KAFKA_TLS_CLIENT_AUTH")
	for _, name := range listeners {
		put(listenerPrefix+strings.ToLower(name)+"."+keyClientAuth, "KAFKA_TLS_"+name+"_CLIENT_AUTH")
	}
}

// checkBitnamiClientAuth handles settings that name a key store beside Bitnami's, and leave ssl.client.auth open. That
// image then requires certificates, and earlier releases did not. A later start could not tell which of them a node
// followed, so a new node must be told.
func (l *loader) checkBitnamiClientAuth() {
	if l.s.ConfigFile == l.bitnamiPaths("server.properties")[0] { // that image adds nothing to this file
		return
	}
	listeners, _ := l.s.Listeners() // checkListeners reports an error
	if l.properties[keyClientAuth].value != "" || !slices.ContainsFunc(listeners, func(x Listener) bool {
		return x.Protocol == SSL && !x.Setting(keyClientAuth).Scoped()
	}) {
		return
	}
	store, _ := l.bitnamiKeyStore()
	if store == "" {
		return
	}
	const advice = "set KAFKA_TLS_CLIENT_AUTH to required or none"
	if used, _ := l.holdsData(l.s.DataDir); !used {
		l.fail("%s is not set; with %s, Bitnami's image requires client certificates and Kafka's default does not; %s",
			keyClientAuth, store, advice)
		return
	}
	l.notice(slog.LevelWarn, "client certificates are not required by default, unlike in Bitnami's image",
		slog.String("setting", keyClientAuth), slog.String(AdviceKey, advice))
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
	users, passwords, logins := list(usersVariable), list(passwordsVariable), map[string]string{}
	if len(users) == 0 && len(passwords) == 1 {
		users = []string{"user"}
	}
	switch {
	case len(users) > 0 && len(passwords) == 0:
		l.notice(slog.LevelWarn, "ignoring users without a password", slog.String("setting", usersVariable),
			slog.String(AdviceKey, "set "+passwordsVariable+", or use --initial-users-file"))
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
	l.putDefault(keyMechanism, bitnamiMechanisms, origin)
	module := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for _, name := range sortedKeys(logins) {
		module += fmt.Sprintf(` user_%s="%s"`, name, escape.Replace(logins[name]))
		if strings.Contains(l.properties[keyMechanism].value, "SCRAM") {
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
