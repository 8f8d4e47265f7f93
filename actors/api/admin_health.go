package api

import (
	"chronik/actors/node/health"
	"chronik/protocol/extension"
)

func reportHealth(c *Call, _ *extension.None, reply respond[health.Report]) {
	im, r := c.Image(), c.Client.Node.HealthReport()
	secured := im.Security != nil && im.Security.Closed
	markPeerPort(c, &r)
	c.Client.Session.ReportHealth(&r, secured)
	replyWithControllers(c, &r, reply)
}

// markPeerPort reports the peer port as protected once `cluster secure` has finished. A node's own report knows only
// of --cluster-secret.
func markPeerPort(c *Call, r *health.Report) {
	if s := c.Image().Security; s == nil || !s.Closed {
		return
	}
	for i := range r.Ports {
		if r.Ports[i].Peer {
			r.Ports[i].Authenticates, r.Ports[i].Encrypts = true, true
		}
	}
}
