package config

import (
	"slices"
	"strings"

	"chronik/protocol/sasl"
)

// KeySecuredOAuth adds OAUTHBEARER to the listeners of `cluster secure`. sasl.enabled.mechanisms does not, since earlier
// releases ignored it there: a leftover value would admit the provider's users after an upgrade.
const KeySecuredOAuth = "cluster.secure.oauth.enable"

// SecuredOAuth reports whether a plaintext listener serves OAUTHBEARER once `cluster secure` has run.
func (l *Listener) SecuredOAuth() bool {
	return l.Protocol == Plaintext && strings.EqualFold(strings.TrimSpace(l.Setting(KeySecuredOAuth).Value), "true")
}

// ShowSecured makes a newly built Broker describe the settings that `cluster secure` has put into effect, which are in
// no config file. closed is true once the formerly plaintext listeners serve only SASL_SSL.
func (b *Broker) ShowSecured(closed bool) {
	state := map[string]string{"authorizer.class.name": StandardAuthorizer,
		"super.users": strings.Join(b.Access.Policy.SuperUsers, ";")}
	var listeners []Listener
	if b.settings != nil {
		listeners, _ = b.settings.Listeners() // the node has started with them
	}
	if !slices.ContainsFunc(listeners, func(l Listener) bool { return l.Protocol.SASL() }) {
		var mechanisms []string
		for _, h := range sasl.Hashes {
			mechanisms = append(mechanisms, h.String())
		}
		if slices.ContainsFunc(listeners, func(l Listener) bool { return l.SecuredOAuth() }) {
			mechanisms = append(mechanisms, sasl.OAuthBearer)
		}
		state["sasl.enabled.mechanisms"] = strings.Join(mechanisms, ",")
	}
	if closed && len(listeners) > 0 {
		state = Merge(state, describeClosed(listeners))
	}
	b.from.agreed = Merge(b.from.agreed, state)
}

// describeClosed returns the settings that would give listeners which serve SASL_SSL in place of plaintext. A listener
// that is named after its protocol changes its name with it.
func describeClosed(listeners []Listener) map[string]string {
	nameTaken := slices.ContainsFunc(listeners, func(l Listener) bool { return l.Name == string(SASLSSL) })
	var protocols []string
	for i := range listeners {
		l := &listeners[i]
		if l.Protocol == Plaintext {
			l.Protocol = SASLSSL
			if l.Name == PlaintextListener && !nameTaken {
				l.Name = string(SASLSSL)
			}
		}
		protocols = append(protocols, l.Name+":"+string(l.Protocol))
	}
	bound, advertised := DescribeListeners(listeners)
	out := map[string]string{keyListeners: bound, keyProtocols: strings.Join(protocols, ",")}
	if advertised != "" {
		out[keyAdvertised] = advertised
	}
	return out
}
