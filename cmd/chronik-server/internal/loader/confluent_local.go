package loader

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// confluentLocal supplies the defaults of the image confluent-local to settings that use its listeners without
// defining them. It never assumes plaintext if anything is set that concerns security.
func (l *loader) confluentLocal() {
	const origin, controller, host = "default of confluent-local", "CONTROLLER", "PLAINTEXT_HOST"
	if !l.s.InImage {
		return
	}
	listens := func(name string) bool {
		return slices.ContainsFunc(config.Elements(l.properties[keyListeners].value), func(e string) bool { return listenerName(e) == name })
	}
	_, hasMap := l.properties[keyProtocols]
	plaintext := !hasMap && (listens(host) || listens(controller)) && !l.mentionsSecurity()
	// Without a quorum, a mapped listener of that name serves clients.
	mapped := l.protocolOf(controller) != controller && l.properties["controller.quorum.voters"].value != ""
	if listens(controller) && (plaintext || mapped) {
		l.putDefault("controller.listener.names", controller, origin)
	}
	if !plaintext || !listens(host) {
		return
	}
	l.notice(slog.LevelInfo, "listener "+host+" is plaintext, as in the image confluent-local")
	l.putDefault(keyProtocols, "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT", origin)
	if p := l.properties[keyListeners]; p.origin == advertisedVariable { // that image's ports do not follow the advertised ones
		p.value = "PLAINTEXT://:29092,PLAINTEXT_HOST://:9092"
		l.properties[keyListeners] = p
	}
	if strings.Contains(l.properties["controller.quorum.voters"].value, ",") {
		return
	}
	for _, entry := range config.Elements(l.properties[keyListeners].value) {
		if e, err := config.ParseEndpoint(entry); err == nil && e.Name == host {
			l.putDefault(keyAdvertised, config.Endpoint{Name: host, Host: "localhost", Port: e.Port}.String(), origin)
		}
	}
}

// mentionsSecurity reports whether any source has a setting for TLS, logins or ACLs, even one without effect.
// Bitnami's mounted files count as settings.
func (l *loader) mentionsSecurity() bool {
	for _, name := range []string{"kafka_jaas.conf", "certs/kafka.keystore.jks", "certs/kafka.keystore.pem",
		"certs/kafka.keystore.key", "certs/kafka.truststore.jks", "certs/kafka.truststore.pem"} {
		for _, file := range l.bitnamiPaths(name) {
			if _, err := l.given.ReadFile(file); !errors.Is(err, fs.ErrNotExist) {
				return true
			}
		}
	}
	all := l.given.variables("KAFKA_")
	for _, settings := range []map[string]setting{l.properties, l.options} {
		for key, s := range settings {
			all = append(all, variable{key, s.value})
		}
	}
	secures := func(v variable) bool {
		return v.value != "" && v.value != string(config.Plaintext) && (config.LooksLikeSecurity(v.name) || isSecretVariable(v.name))
	}
	hasUsers := l.given.jaasFile() != "" || l.rank("initial-users-file") > 0
	return hasUsers || l.hasSecuredListener() || slices.ContainsFunc(all, secures)
}
