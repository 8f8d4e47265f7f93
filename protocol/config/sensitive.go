package config

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// Sensitive reports whether the value of a broker config may be a secret.
func Sensitive(name string) bool {
	r := findBroker(name)
	return r == nil || r.typ == TypePassword
}

// harmlessText are the configs whose text is a keyword, or names only listeners, racks or nodes.
var harmlessText = []string{"advertised.listeners", "authorizer.class.name", "broker.rack", "cleanup.policy", "compression.type",
	"controller.listener.names", "inter.broker.listener.name", "listener.security.protocol.map", "listeners", "log.cleanup.policy",
	"log.message.timestamp.type", "message.timestamp.type", "process.roles", "sasl.enabled.mechanisms", "ssl.client.auth",
	"autopilot.mode", PreferredLeaderRacks, ValidationLevel, ValidationMode, ClientRacksName, ObjectStoreReplication}

// Harmless reports whether the value of a broker or topic config is known to be no secret. Free text is not: a URL, a
// rule or a path may hold one.
func Harmless(name, text string) bool {
	r := cmp.Or(find(ownTopicRows, name), find(topicRows, name), findBroker(name))
	if r == nil || r.typ == TypePassword {
		return false
	}
	if slices.Contains([]Type{TypeBoolean, TypeInt, TypeShort, TypeLong, TypeDouble}, r.typ) {
		_, err := r.parse(text)
		return err == nil
	}
	return text == r.def || slices.Contains(harmlessText, name)
}

// securityWords mark a name as that of a security setting.
var securityWords = strings.Fields(`acl acls auth authentication authorization authorizer cert certificate
	credentials encrypt encryption everyone jaas kerberos keystore ldap mtls oauth oauthbearer password principal
	rbac sasl scram secret secure security ssl super superusers tls token truststore`)

// LooksLikeSecurity reports whether a name, known or not, seems to be that of a security setting.
func LooksLikeSecurity(key string) bool {
	words := strings.FieldsFunc(strings.ToLower(key), func(r rune) bool { return !unicode.IsLetter(r) })
	return slices.ContainsFunc(words, func(w string) bool { return slices.Contains(securityWords, w) })
}
