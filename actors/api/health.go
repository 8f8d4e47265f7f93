package api

import (
	"crypto/x509"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/health"
)

// attachHealth adds the node's health report to a response if the request asks for it.
func (c *Call) attachHealth(req *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) {
	asked := false
	req.UnknownTags.Each(func(tag uint32, _ []byte) { asked = asked || tag == health.Tag })
	if !asked {
		return
	}
	im, r := c.Image(), c.Client.Node.Health.Report(c.Monotonic())
	r.NodeID, r.ClusterID = int32(c.View().NodeID), im.ClusterID
	if s := im.ObjectStore; s != nil {
		r.ObjectStore.ClusterURL = s.URL
	}
	secured := im.Security != nil && im.Security.Closed
	for i := range r.Ports { // the port for peers
		if secured {
			r.Ports[i].Authenticates, r.Ports[i].Encrypts = true, true
		}
	}
	c.Client.Session.ReportHealth(&r, secured)
	if im.Security != nil {
		if ca, err := x509.ParseCertificate(im.Security.Certificate); err == nil {
			r.Certificates = append(r.Certificates, health.CertificateOf("the cluster's CA", ca))
		}
	}
	if b, err := json.Marshal(r); err == nil { // a certificate's dates may be out of range
		resp.UnknownTags.Set(health.Tag, b)
	}
}
