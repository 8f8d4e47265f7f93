package config

// securityNoEffect lists the only configs of TLS and SASL that are harmless to ignore, with the reason.
var securityNoEffect = []noEffectGroup{
	{"Nodes connect to each other on the peer port, not as Kafka clients.", brokerLoginRows},
	{"A reloaded certificate may have any names.", []row{
		{name: "ssl.allow.dn.changes", typ: TypeBoolean, def: "false"},
		{name: "ssl.allow.san.changes", typ: TypeBoolean, def: "false"},
	}},
	{"Only Java's default algorithm applies.", []row{
		{name: "ssl.keymanager.algorithm", level: 4, typ: TypeString, def: "SunX509", update: perBroker},
		{name: "ssl.trustmanager.algorithm", level: 4, typ: TypeString, def: "PKIX", update: perBroker},
	}},
	{"The node's service name is part of the principal in sasl.jaas.config.", []row{
		{name: "sasl.kerberos.service.name", level: 4, typ: TypeString, none: true, update: perBroker},
	}},
	{"Random numbers come from the operating system.", []row{
		{name: "ssl.secure.random.implementation", level: 4, typ: TypeString, none: true, update: perBroker},
	}},
	{"Fetches are spaced by sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms alone.", []row{
		{name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", typ: TypeLong, def: "100"},
	}},
}

// brokerLoginRows are the configs by which a Kafka broker connects to other brokers as their client.
var brokerLoginRows = []row{
	{name: "sasl.client.callback.handler.class", typ: TypeClass, none: true, own: true},
	{name: "sasl.kerberos.kinit.cmd", level: 4, typ: TypeString, def: "/usr/bin/kinit", update: perBroker},
	{name: "sasl.kerberos.min.time.before.relogin", level: 4, typ: TypeLong, def: "60000", update: perBroker},
	{name: "sasl.kerberos.ticket.renew.jitter", level: 4, typ: TypeDouble, def: "0.05", update: perBroker},
	{name: "sasl.kerberos.ticket.renew.window.factor", level: 4, typ: TypeDouble, def: "0.8", update: perBroker},
	{name: "sasl.login.callback.handler.class", typ: TypeClass, none: true, own: true},
	{name: "sasl.login.class", typ: TypeClass, none: true, own: true},
	{name: "sasl.login.connect.timeout.ms", typ: TypeInt, none: true, own: true},
	{name: "sasl.login.read.timeout.ms", typ: TypeInt, none: true, own: true},
	{name: "sasl.login.refresh.buffer.seconds", level: 4, typ: TypeShort, def: "300", update: perBroker},
	{name: "sasl.login.refresh.min.period.seconds", level: 4, typ: TypeShort, def: "60", update: perBroker},
	{name: "sasl.login.refresh.window.factor", level: 4, typ: TypeDouble, def: "0.8", update: perBroker},
	{name: "sasl.login.refresh.window.jitter", level: 4, typ: TypeDouble, def: "0.05", update: perBroker},
	{name: "sasl.login.retry.backoff.max.ms", typ: TypeLong, def: "10000", own: true},
	{name: "sasl.login.retry.backoff.ms", typ: TypeLong, def: "100", own: true},
	{name: "sasl.mechanism.controller.protocol", typ: TypeString, def: "GSSAPI", own: true},
	{name: "sasl.mechanism.inter.broker.protocol", level: 4, typ: TypeString, def: "GSSAPI", update: perBroker},
	{name: "sasl.oauthbearer.assertion.algorithm", typ: TypeString, def: "RS256", own: true},
	{name: "sasl.oauthbearer.assertion.claim.aud", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.claim.exp.seconds", typ: TypeInt, def: "300", own: true},
	{name: "sasl.oauthbearer.assertion.claim.iss", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.claim.jti.include", typ: TypeBoolean, def: "false", own: true},
	{name: "sasl.oauthbearer.assertion.claim.nbf.seconds", typ: TypeInt, def: "60", own: true},
	{name: "sasl.oauthbearer.assertion.claim.sub", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.file", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.private.key.file", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.private.key.passphrase", typ: TypePassword, none: true, own: true},
	{name: "sasl.oauthbearer.assertion.template.file", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.client.credentials.client.id", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.client.credentials.client.secret", typ: TypePassword, none: true, own: true},
	{name: "sasl.oauthbearer.jwt.retriever.class", typ: TypeClass,
		def: "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", own: true},
	{name: "sasl.oauthbearer.scope", typ: TypeString, none: true, own: true},
	{name: "sasl.oauthbearer.token.endpoint.url", typ: TypeString, none: true, own: true},
	{name: "ssl.endpoint.identification.algorithm", level: 4, typ: TypeString, def: "https", update: perBroker},
	{name: "ssl.protocol", level: 4, typ: TypeString, def: "TLSv1.3", update: perBroker},
}
