package auth

import "chronik/protocol/config"

// ProxyClientID is the client id of the REST proxy's requests.
const ProxyClientID = "chronik-rest-proxy"

// AdmitProxied returns the session of a client that a node's HTTP port has logged in, or nil if this node does not
// serve it. The client counts as one of the default listener. The broker actor calls it.
func (s *Service) AdmitProxied(anonymous bool, host string) *Session {
	needsLogin := !s.Unprotected() && !s.Migrating()
	if len(s.Listeners) == 0 || (anonymous && needsLogin) {
		return nil
	}
	if anonymous { // `cluster secure --finish` would cut it off
		s.plaintext.remember(&clientKey{host, ProxyClientID}, s.env.Clock.Monotonic())
	}
	l := &Listener{Listener: s.Listeners[0].Listener}
	l.Protocol = config.Plaintext // no handshake is left to do
	return &Session{Listener: l, service: s, state: authenticated, proxied: true}
}
