package config

import (
	"slices"
	"strings"
)

// listenerPrefix begins the name of a setting that applies to one listener: listener.name.NAME.KEY, or
// listener.name.NAME.MECHANISM.KEY.
const listenerPrefix = "listener.name."

// saslMechanisms are the SASL mechanisms that are served.
var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"}

// securityRows are the configs of TLS and SASL; package auth reads them through Listener.Setting. None can be
// changed at run time, so that no client can make a node read a file or a URL.
var securityRows = []row{
	{name: "ssl.keystore.location", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "File with a TLS listener's key and certificate chain: PEM, PKCS12 or JKS. It is reloaded when it changes."},
	{name: "ssl.keystore.type", scope: perNode, typ: TypeString, def: "JKS", atStart: true, own: true,
		check: anyCaseOf("JKS", "JCEKS", "PKCS12", "PEM"),
		doc:   "JKS, JCEKS, PKCS12 or PEM. The format is recognized by the content in any case."},
	{name: "ssl.keystore.password", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "Password of a PKCS12 or JKS key store."},
	{name: "ssl.key.password", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "Password of the private key, if it is not the store's."},
	{name: "ssl.key.location", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "PEM file with the private key, if ssl.keystore.location has only the certificates."},
	{name: "ssl.keystore.key", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "The private key as PEM text, instead of a file."},
	{name: "ssl.keystore.certificate.chain", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "The certificate chain as PEM text, instead of a file."},
	{name: "ssl.truststore.location", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "File with the CAs of client certificates: PEM, PKCS12 or JKS. It is reloaded when it changes."},
	{name: "ssl.truststore.type", scope: perNode, typ: TypeString, def: "JKS", atStart: true, own: true,
		check: anyCaseOf("JKS", "JCEKS", "PKCS12", "PEM"),
		doc:   "JKS, JCEKS, PKCS12 or PEM. The format is recognized by the content in any case."},
	{name: "ssl.truststore.password", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "Password of a PKCS12 or JKS trust store."},
	{name: "ssl.truststore.certificates", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: "The CAs of client certificates as PEM text, instead of a file."},
	{name: "ssl.client.auth", scope: perNode, typ: TypeString, def: "none", atStart: true, own: true,
		check: anyCaseOf("required", "requested", "none"),
		doc:   "Whether clients present a certificate. On SASL_SSL, only listener.name.NAME.ssl.client.auth counts."},
	{name: "ssl.principal.mapping.rules", scope: perNode, typ: TypeString, def: "DEFAULT", atStart: true, own: true,
		doc: "How the subject of a client certificate becomes a user name: DEFAULT or RULE:pattern/replacement/[LU]."},
	{name: "ssl.enabled.protocols", scope: perNode, typ: TypeList, def: "TLSv1.2,TLSv1.3", atStart: true, own: true,
		doc: "TLS versions to accept. Versions before TLSv1.2 are never accepted."},
	{name: "ssl.cipher.suites", scope: perNode, typ: TypeList, atStart: true, own: true,
		doc: "Cipher suites to accept; empty: Go's defaults. Listing one suite of TLS 1.3 enables all three."},

	{name: "sasl.enabled.mechanisms", scope: perNode, typ: TypeList, atStart: true, own: true,
		check: listOf(saslMechanisms...),
		doc:   "Mechanisms of a SASL listener: " + strings.Join(saslMechanisms, ", ") + "."},
	{name: "sasl.jaas.config", scope: perNode, typ: TypePassword, none: true, atStart: true, own: true,
		doc: `A mechanism's login module: user_NAME="PASSWORD" for PLAIN, keyTab and principal for GSSAPI.`},
	{name: "sasl.server.max.receive.size", scope: perNode, typ: TypeInt, def: "65536", atStart: true, own: true,
		check: between(1024, 16<<20),
		doc:   "The largest request before authentication, in bytes."},
	{name: "connections.max.reauth.ms", scope: perNode, typ: TypeLong, def: "0", atStart: true, own: true,
		doc: "Time after which a SASL client must authenticate again; 0: only when its token expires."},
	{name: "connection.failed.authentication.delay.ms", typ: TypeInt, def: "100", atStart: true, own: true,
		scope: perNode,
		check: atLeast(0),
		doc:   "Delay before a failed SASL login is answered."},
	{name: "sasl.server.callback.handler.class", scope: perNode, typ: TypeClass, none: true, atStart: true, own: true,
		check: builtInClass(
			"oauthbearer.OAuthBearerValidatorCallbackHandler", "oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
			"plain.internals.PlainServerCallbackHandler", "scram.internals.ScramServerCallbackHandler"),
		doc: "May name one of Kafka's own handlers, whose checks are built in."},

	{name: KeySecuredOAuth, scope: perNode, typ: TypeBoolean, def: "false", atStart: true, own: true,
		doc: "Whether the listeners that cluster secure has secured also accept OAUTHBEARER."},
	{name: "sasl.oauthbearer.jwks.endpoint.url", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "The provider's signing keys: an https, http or file URL. Required for OAUTHBEARER."},
	{name: "sasl.oauthbearer.expected.issuer", scope: perNode, typ: TypeString, none: true, atStart: true, own: true,
		doc: "The iss claim that tokens must have. Required for OAUTHBEARER."},
	{name: "sasl.oauthbearer.expected.audience", scope: perNode, typ: TypeList, atStart: true, own: true,
		doc: "Tokens must have one of these in their aud claim. Required for OAUTHBEARER."},
	{name: "sasl.oauthbearer.allow.unverified.audience", scope: perNode, typ: TypeBoolean, def: "false", atStart: true,
		doc: "Accept tokens with any aud claim, or none, if no audience is expected."},
	{name: "sasl.oauthbearer.allow.unverified.issuer", scope: perNode, typ: TypeBoolean, def: "false", atStart: true,
		doc: "Accept tokens with any iss claim, or none, if no issuer is expected."},
	{name: "sasl.oauthbearer.sub.claim.name", scope: perNode, typ: TypeString, def: "sub", atStart: true, own: true,
		doc: "The claim that has the user name."},
	{name: "sasl.oauthbearer.scope.claim.name", scope: perNode, typ: TypeString, def: "scope", atStart: true, own: true,
		doc: "The claim whose scopes must be distinct and not empty. Scopes grant nothing; ACLs do."},
	{name: "sasl.oauthbearer.clock.skew.seconds", scope: perNode, typ: TypeInt, def: "30", atStart: true, own: true,
		check: atLeast(0),
		doc:   "By how much the provider's clock may differ."},
	{name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", typ: TypeLong, def: "3600000", atStart: true, own: true,
		scope: perNode,
		doc:   "Age from which the signing keys are fetched again before a login."},
	{name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", typ: TypeLong, def: "10000", atStart: true, own: true,
		scope: perNode,
		doc:   "The least time between two fetches of the signing keys."},
	{name: "sasl.oauthbearer.jwt.validator.class", scope: perNode, typ: TypeClass, none: true, atStart: true, own: true,
		check: builtInClass("oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator"),
		doc:   "May name Kafka's own validator. Signatures are always verified."},

	{name: "sasl.kerberos.principal.to.local.rules", typ: TypeList, def: "DEFAULT", atStart: true, own: true,
		scope: perNode,
		doc:   "How a Kerberos principal becomes a user name. DEFAULT applies to the realm of the node's principal."},
}

// builtInClass returns a check that accepts only the named classes of Kafka's security package, or an empty value.
func builtInClass(names ...string) func(string, value) error {
	return func(name string, v value) error {
		if v.text == "" || slices.Contains(names, strings.TrimPrefix(v.text, "org.apache.kafka.common.security.")) {
			return nil
		}
		return refuse(name, "Invalid value %s for configuration %s: Java classes cannot be loaded; "+
			"remove the setting if the built-in checks are enough", v.text, name)
	}
}

func anyCaseOf(allowed ...string) func(string, value) error {
	return func(name string, v value) error {
		if slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, v.text) }) {
			return nil
		}
		return oneOf(allowed...)(name, v)
	}
}

// SplitListenerKey splits listener.name.LISTENER.[MECHANISM.]KEY. key is "" for any other name.
func SplitListenerKey(name string) (listener, mechanism, key string) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return "", "", ""
	}
	listener, key, _ = strings.Cut(rest, ".")
	if first, rest, _ := strings.Cut(key, "."); slices.Contains(saslMechanisms, strings.ToUpper(first)) {
		return listener, first, rest
	}
	return listener, "", key
}

// listenerRow returns the row of a setting for one listener, or nil.
func listenerRow(name string) *row {
	_, mechanism, key := SplitListenerKey(name)
	r := find(brokerRows, key)
	ofSASL := (strings.HasPrefix(key, "sasl.") && key != "sasl.enabled.mechanisms") || key == "connections.max.reauth.ms"
	ofListener := strings.HasPrefix(key, "ssl.") || key == "principal.builder.class" || slices.Contains(ListenerTuning, key) ||
		slices.ContainsFunc(securityRows, func(s row) bool { return s.name == key })
	if r == nil || (!ofSASL && (mechanism != "" || !ofListener)) {
		return nil
	}
	own := *r
	own.name = name
	own.level = max(own.level, 4) // earlier releases have no dynamic configs for one listener
	return &own
}

// Setting is the value that a security setting has for a listener.
type Setting struct {
	// Name is the name under which it was set, for messages.
	Name  string
	Value string
}

// Scoped reports whether the setting was made for this listener only.
func (s Setting) Scoped() bool { return strings.HasPrefix(s.Name, listenerPrefix) }

// List returns the elements of a list.
func (s Setting) List() []string {
	return strings.FieldsFunc(s.Value, func(r rune) bool { return r == ',' || r <= ' ' })
}

// Int returns the value of a number.
func (s Setting) Int() (int64, error) {
	v, err := findBroker(s.Name).parse(s.Value)
	return v.num, err
}

// Setting returns the listener's own value of a security setting, or else the node's, or else the default.
func (l *Listener) Setting(key string) Setting { return l.MechanismSetting("", key) }

// MechanismSetting is Setting for a SASL mechanism, whose own value has precedence.
func (l *Listener) MechanismSetting(mechanism, key string) Setting {
	found, rank := Setting{key, find(brokerRows, key).def}, 0
	for _, name := range sortedKeys(l.configs) {
		listener, m, k := SplitListenerKey(name)
		switch own := k == key && strings.EqualFold(listener, l.Name) && listenerRow(name) != nil; {
		case name == key && rank == 0:
			found = Setting{name, l.configs[name]}
		case own && m == "" && rank < 2:
			found, rank = Setting{name, l.configs[name]}, 1
		case own && m != "" && strings.EqualFold(m, mechanism):
			found, rank = Setting{name, l.configs[name]}, 2
		}
	}
	return found
}
