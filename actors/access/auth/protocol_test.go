package auth

import (
	"testing"

	"chronik/protocol/config"
)

func TestProtocolIsThatOfTheConnection(t *testing.T) {
	x := &Session{Listener: &Listener{}}
	x.Listener.Name, x.Listener.Protocol = config.PlaintextListener, config.SASLSSL // as after `cluster secure`
	if got := x.Protocol(); got != config.SASLSSL {
		t.Errorf("with TLS: %s", got)
	}
	x.unencrypted.Store(true)
	if got := x.Protocol(); got != config.Plaintext {
		t.Errorf("without TLS: %s", got)
	}
}
