package peerlink

import "github.com/asynkron/protoactor-go/actor"

// Rekey gives a running link another secret, or makes its secret required.
type Rekey struct {
	Secret   string
	Security *Security
}

// rekey installs the new secret. If plaintext is no longer allowed, it closes a plaintext connection at once, so that no
// later message travels on it.
func (l *Link) rekey(ctx actor.Context, m *Rekey) {
	if l.conn != nil && l.o.Secret == "" {
		l.conn.withoutSecret = true // a handshake in progress completes without the secret
	}
	l.o.Secret, l.o.Security = m.Secret, m.Security
	if l.conn != nil && l.mustEncrypt() {
		l.down(ctx)
		l.retryAt = l.now()
	}
}
