package auth

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/keystore"
)

// tlsSettings returns a listener's configuration, without its certificates.
func tlsSettings(l *config.Listener) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13, DynamicRecordSizingDisabled: true}
	if clientAuth := l.Setting("ssl.client.auth"); l.Protocol == config.SSL || clientAuth.Scoped() {
		switch strings.ToLower(clientAuth.Value) {
		case "required":
			c.ClientAuth = tls.RequireAndVerifyClientCert
		case "requested":
			c.ClientAuth = tls.VerifyClientCertIfGiven
		case "none":
		default:
			return nil, invalid(clientAuth, "%q is not required, requested or none", clientAuth.Value)
		}
	}
	// A resumed session would outlive the removal of its CA from the trust store.
	c.SessionTicketsDisabled = c.ClientAuth != tls.NoClientCert
	protocols, suites := l.Setting("ssl.enabled.protocols"), l.Setting("ssl.cipher.suites")
	enabled := protocols.List()
	v12 := len(enabled) == 0 || slices.Contains(enabled, "TLSv1.2")
	v13 := len(enabled) == 0 || slices.Contains(enabled, "TLSv1.3")
	if !v12 && !v13 {
		return nil, invalid(protocols, "no supported version in %q; use TLSv1.2, TLSv1.3 or both", protocols.Value)
	}
	if names := suites.List(); len(names) > 0 {
		var any13 bool
		c.CipherSuites, any13 = cipherSuites(names)
		v12, v13 = v12 && len(c.CipherSuites) > 0, v13 && any13
		if !v12 && !v13 {
			return nil, invalid(suites, "no supported cipher suite for %s; remove the setting to use the defaults",
				protocols.Value)
		}
	}
	if !v12 {
		c.MinVersion = tls.VersionTLS13
	}
	if !v13 {
		c.MaxVersion = tls.VersionTLS12
	}
	return c, nil
}

// cipherSuites returns the secure suites of TLS 1.2 among names, and whether one of TLS 1.3 is named.
func cipherSuites(names []string) (v12 []uint16, any13 bool) {
	for _, s := range tls.CipherSuites() {
		switch {
		case !slices.Contains(names, s.Name):
		case slices.Contains(s.SupportedVersions, tls.VersionTLS13):
			any13 = true
		default:
			v12 = append(v12, s.ID)
		}
	}
	return v12, any13
}

// VerifiableHost returns the host to advertise to a TLS client if the listener advertises none. The certificate must
// cover that host, and often lacks the local address. Java sends no SNI for a host name without a dot.
func (l *Listener) VerifiableHost(serverName, localAddress string) string {
	if l.certificates.server.GetCertificate != nil { // an issuer, whose certificates have the local address
		return localAddress
	}
	leaf := l.certificates.leaf()
	candidates := []string{serverName, l.Host, localAddress}
	if net.ParseIP(localAddress).IsLoopback() {
		candidates = append(candidates, "localhost")
	}
	for _, host := range append(candidates, leaf.DNSNames...) {
		if !strings.Contains(host, "*") && keystore.MatchHost(leaf, host) == nil {
			return host
		}
	}
	return localAddress
}
