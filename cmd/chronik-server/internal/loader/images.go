package loader

import (
	"path"
	"slices"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/textfile"
)

// This file emulates the start scripts of Kafka's container images, apart from their mapping of variables to keys.

const (
	advertisedVariable = "KAFKA_ADVERTISED_LISTENERS"
	imageSecrets       = "/etc/kafka/secrets"
)

// secretVariable is a variable that names a file in imageSecrets. The key gets the file's path, or its content if
// it is a password.
type secretVariable struct{ name, key string }

var secretVariables = []secretVariable{
	{"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"},
	{"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"},
	{"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"},
	{"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"},
	{"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"},
}

func isSecretVariable(name string) bool {
	return bitnamiVariable.MatchString(name) ||
		slices.ContainsFunc(secretVariables, func(v secretVariable) bool { return v.name == name })
}

// deriveListeners gives each entry of KAFKA_ADVERTISED_LISTENERS a listener on its port, unless a setting says
// where to listen.
func (l *loader) deriveListeners() {
	p := l.properties[keyAdvertised]
	if p.origin != advertisedVariable || l.properties["kafka-port"].value != "" ||
		l.properties[keyListeners].value+l.properties["host.name"].value+l.properties["port"].value != "" {
		return
	}
	advertised, err := config.ParseListeners(keyAdvertised, p.value)
	if err != nil || len(advertised) == 0 {
		return // checkListeners reports an error
	}
	var bound []string
	for _, e := range advertised {
		bound = append(bound, config.Endpoint{Name: e.Name, Port: e.Port}.String())
	}
	p.value = strings.Join(bound, ",")
	l.properties[keyListeners] = p
}

// readSecretVariables adds the key stores and passwords that secretVariables name to shared, unless another
// variable sets them. The files are read only if a listener could need them.
func (l *loader) readSecretVariables(shared map[string]setting) {
	for _, v := range secretVariables {
		name := l.given.Env(v.name)
		if _, set := shared[v.key]; set || name == "" || l.properties[v.key].rank >= rankKafkaEnv {
			continue
		}
		value := path.Join(imageSecrets, name)
		if strings.HasSuffix(v.key, ".password") && l.hasSecuredListener() {
			text, err := l.given.ReadFile(value)
			if err != nil {
				// The error would show the variable's value, which may be the password itself.
				l.fail("%s must name a readable file in %s that holds the password; or set %s",
					v.name, imageSecrets, v.key)
			}
			value = strings.TrimSpace(string(textfile.Decode(text)))
		}
		shared[v.key] = setting{value, v.name, rankKafkaEnv}
	}
}
