package config

import "strings"

// refused lists the broker configs of Kafka 4.3 that would weaken security if they were ignored. Each group has the
// reason and the remedy. A row of the same name displaces an entry.
var refused = []struct{ why, names string }{
	{"this authentication setting is not implemented; remove it if clients can do without it", `
		connection.failed.authentication.delay.ms connections.max.reauth.ms sasl.client.callback.handler.class
		sasl.jaas.config sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin
		sasl.kerberos.principal.to.local.rules sasl.kerberos.service.name sasl.kerberos.ticket.renew.jitter
		sasl.kerberos.ticket.renew.window.factor sasl.login.callback.handler.class sasl.login.class
		sasl.login.connect.timeout.ms sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds
		sasl.login.refresh.min.period.seconds sasl.login.refresh.window.factor sasl.login.refresh.window.jitter
		sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms sasl.mechanism.controller.protocol
		sasl.mechanism.inter.broker.protocol sasl.oauthbearer.assertion.algorithm
		sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
		sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
		sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
		sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
		sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.template.file
		sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.client.credentials.client.secret
		sasl.oauthbearer.clock.skew.seconds sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer
		sasl.oauthbearer.jwks.endpoint.refresh.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms
		sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.jwks.endpoint.url
		sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope
		sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name sasl.oauthbearer.token.endpoint.url
		sasl.server.callback.handler.class sasl.server.max.receive.size`},
	{"Java plugins cannot be loaded; remove the setting, and enforce the policy with ACLs and quotas", `
		alter.config.policy.class.name client.quota.callback.class create.topic.policy.class.name`},
	{"this TLS setting is not implemented; remove it if the default is acceptable", `
		security.providers ssl.allow.dn.changes ssl.allow.san.changes ssl.cipher.suites ssl.enabled.protocols
		ssl.endpoint.identification.algorithm ssl.engine.factory.class ssl.key.password ssl.keymanager.algorithm
		ssl.keystore.certificate.chain ssl.keystore.key ssl.keystore.location ssl.keystore.password
		ssl.keystore.type ssl.principal.mapping.rules ssl.protocol ssl.provider ssl.secure.random.implementation
		ssl.trustmanager.algorithm ssl.truststore.certificates ssl.truststore.location ssl.truststore.password
		ssl.truststore.type`},
}

// refusedBroker has the reasons of refused by config name.
var refusedBroker = func() map[string]string {
	m := map[string]string{}
	for _, g := range refused {
		for _, n := range strings.Fields(g.names) {
			m[n] = g.why
		}
	}
	return m
}()
