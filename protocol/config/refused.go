package config

import "strings"

// refused lists the broker configs of Kafka 4.4 that would weaken security if they were ignored. Each group has the
// reason and the remedy.
var refused = []struct{ why, names string }{
	{"Java plugins cannot be loaded; remove the setting, and enforce the policy with topic.rules.*, ACLs and quotas", `
		alter.config.policy.class.name client.quota.callback.class create.topic.policy.class.name`},
	{"this TLS setting is not implemented; remove it if the default is acceptable", `
		security.providers ssl.engine.factory.class ssl.provider`},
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
