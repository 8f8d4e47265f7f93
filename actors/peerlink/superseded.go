package peerlink

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"chronik/actors/cluster"
)

// Superseded returns the proof that goes with the refusal of a node whose cluster was recovered without it, or
// nil for any other node. Such a node stops serving clients even if it has a majority with other former members.
// Refusals come before the handshake is complete, so this one proves the cluster secret by itself.
func Superseded(secret string, im *cluster.Image, h *Hello) []byte {
	if h.ClusterID != im.ClusterID || !im.Superseded(h.Replica) {
		return nil
	}
	return supersededProof(secret, h)
}

func supersededProof(secret string, h *Hello) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	_, _ = fmt.Fprintf(mac, "superseded %q %d", h.ClusterID, h.Replica)
	return mac.Sum(nil)
}

// supersedes reports whether a refusal proves that this node's cluster was recovered without it.
func (l *Link) supersedes(r *refusal) bool {
	self := l.o.Self()
	return hmac.Equal(r.Superseded, supersededProof(l.o.Secret, &self))
}

// turnAway refuses the sender of a hello.
func (l *Link) turnAway(c *Conn, why string, h *Hello) {
	c.RefuseMember(why, l.o.Out(h), Superseded(l.o.Secret, l.o.Node.View.Image(), h))
}
