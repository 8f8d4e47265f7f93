package auth

import "chronik/protocol/config"

// AdmitProxied returns the session of a client that a node's HTTP port has logged in, or nil if this node does not
// serve it. The client counts as one of the default listener. The broker actor calls it.
func (s *Service) AdmitProxied(anonymous bool) *Session {
	needsLogin := !s.Unprotected() && !s.Migrating()
	if len(s.Listeners) == 0 || (anonymous && needsLogin) {
		return nil
	}
	l := &Listener{Listener: s.Listeners[0].Listener}
	l.Protocol = config.Plaintext // no handshake is left to do
	return &Session{Listener: l, service: s, state: authenticated}
}
