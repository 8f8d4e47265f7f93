package api

import (
	"crypto/x509"

	"chronik/actors/node/health"
	"chronik/protocol/extension"
)

func reportHealth(c *Call, _ *extension.None, reply respond[health.Report]) {
	im, r := c.Image(), c.Client.Node.HealthReport()
	r.NodeID, r.ClusterID = int32(c.View().NodeID), im.ClusterID
	if s := im.ObjectStore; s != nil {
		r.ObjectStore.ClusterURL = s.URL
	}
	secured := im.Security != nil && im.Security.Closed
	markPeerPort(c, &r)
	c.Client.Session.ReportHealth(&r, secured)
	if im.Security != nil {
		if ca, err := x509.ParseCertificate(im.Security.Certificate); err == nil {
			r.Certificates = append(r.Certificates, health.CertificateOf("the cluster's CA", ca))
		}
	}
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
