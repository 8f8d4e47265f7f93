package credentials

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// ForLink reads a Java or librdkafka client's file, whose name may be empty. It returns the source settings that a cluster
// link stores, and equivalent credentials with which this process can reach the source. addresses, unless empty, replace
// those of the file. The environment variables that hold the command's own login do not apply.
func ForLink(addresses, file string) (source cluster.LinkSource, direct Credentials, err error) {
	p := map[string]string{}
	if file != "" {
		if p, err = ReadProperties(file); err != nil {
			return source, direct, err
		}
	}
	if err := normalize(p); err != nil {
		return source, direct, err
	}
	addresses = cmp.Or(ParseServers(addresses), servers(p))
	if strings.Contains(addresses, "@") {
		return source, direct, errors.New("an address must be HOST:PORT; put the login into a client's properties file")
	}
	if addresses != "" {
		source.Servers = strings.Split(addresses, ",")
	}
	protocol := config.SecurityProtocol(strings.ToUpper(p["security.protocol"]))
	if protocol == "" && p["sasl.mechanism"]+p["sasl.username"]+p["ssl.truststore.location"] != "" {
		return source, direct, errors.New("security.protocol is missing; set it to SSL, SASL_SSL or SASL_PLAINTEXT")
	}
	if protocol.TLS() {
		source.TLS, err = linkTLS(p)
	}
	if protocol.SASL() && err == nil {
		source.SASL, err = linkSASL(p)
	}
	if err != nil {
		return source, direct, err
	}
	direct, err = build(p, protocol.TLS(), protocol.SASL())
	return source, direct, err
}

// ForLinkRegistry is ForRegistry for a cluster link. address, unless empty, replaces the URL in the properties.
func ForLinkRegistry(address, properties, ca string) (*cluster.LinkRegistry, error) {
	r, p, err := readRegistry(properties, ca)
	if err != nil {
		return nil, err
	}
	address = cmp.Or(address, r.URL)
	u, err := url.Parse(strings.TrimRight(address, "/"))
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
	if !isHTTP || strings.ContainsAny(address, "?#") || strings.ContainsAny(u.Host+u.Path, "@,") {
		return nil, errors.New("specify one URL, as http://HOST:PORT or https://HOST:PORT") // it may hold a password
	}
	switch {
	case r.Token != "":
		r.User, r.Password = "", r.Token
	case r.User == "" && u.User != nil:
		r.User = u.User.Username()
		r.Password, _ = u.User.Password()
	}
	u.User = nil
	out := &cluster.LinkRegistry{URL: u.String(), User: r.User, Password: cluster.Secret(r.Password)}
	if u.Scheme == "https" {
		out.TLS, err = linkTLS(p)
	}
	return out, err
}

func toPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func linkTLS(p map[string]string) (*cluster.LinkTLS, error) {
	// A link and its registry must fit into one admin call.
	const maxCAs = 24 << 10
	out := &cluster.LinkTLS{AnyHost: acceptsAnyHost(p)}
	trusted, err := trustStore(p)
	if err != nil {
		return nil, fmt.Errorf("trust store: %w", err)
	}
	for _, ca := range trusted {
		out.CAs += toPEM("CERTIFICATE", ca.Raw)
		if len(out.CAs) > maxCAs {
			return nil, fmt.Errorf("the trust store has %d certificates, too many for a link; keep only the source's CAs, "+
				"or name no trust store to use those of the nodes' systems", len(trusted))
		}
	}
	pairs, err := keyStore(p)
	switch {
	case err != nil:
		return nil, fmt.Errorf("key store: %w", err)
	case len(pairs) == 0:
		return out, nil
	case len(pairs) > 1:
		return nil, fmt.Errorf("the key store has %d keys; use one with only the link's key", len(pairs))
	}
	for _, der := range pairs[0].Certificate {
		out.Certificate += toPEM("CERTIFICATE", der)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pairs[0].PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("key store: %w", err)
	}
	out.Key = cluster.Secret(toPEM("PRIVATE KEY", key))
	return out, nil
}

func linkSASL(p map[string]string) (*cluster.LinkSASL, error) {
	const supported = "SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER"
	fallback := sasl.ScramSHA512
	if p[jaasPrefix+"principal"] != "" {
		fallback = sasl.GSSAPI
	}
	out := &cluster.LinkSASL{Mechanism: strings.ToUpper(cmp.Or(p["sasl.mechanism"], fallback))}
	switch out.Mechanism {
	case sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512:
		out.User, out.Password = p["sasl.username"], cluster.Secret(p["sasl.password"])
		if out.User == "" || out.Password == "" {
			return nil, errors.New("the login is incomplete; set sasl.jaas.config, or sasl.username and sasl.password" +
				p[jaasErrorKey])
		}
		out.Extensions = scramExtensions(p)
		return out, nil
	case sasl.OAuthBearer:
		g := grantOf(p)
		out.Extensions = tokenExtensions(p)
		if g.file != "" {
			token, readErr := ReadPassword(g.file)
			name, err := filepath.Abs(g.file)
			out.Password, out.TokenFile = cluster.Secret(token), name
			return out, cmp.Or(readErr, err)
		}
		if g.endpoint == "" || g.ID == "" {
			return nil, errors.New("OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url and a client id")
		}
		out.User, out.Password = g.ID, cluster.Secret(g.Secret)
		out.TokenURL = g.endpoint
		out.Scope = g.Scope
		out.URLEncode = g.URLEncode
		return out, nil
	}
	return nil, fmt.Errorf("a link cannot log in with %q; use a client certificate, or %s", out.Mechanism, supported)
}

// scramExtensions marks a login with a delegation token.
func scramExtensions(p map[string]string) map[string]string {
	if !strings.EqualFold(p[jaasPrefix+"tokenauth"], "true") {
		return nil
	}
	return map[string]string{"tokenauth": "true"}
}

// tokenExtensions returns the SASL extensions of Java's login module, or of librdkafka.
func tokenExtensions(p map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range p {
		if name, ok := strings.CutPrefix(key, jaasPrefix+"extension_"); ok {
			out[name] = value
		}
	}
	for pair := range strings.SplitSeq(p["sasl.oauthbearer.extensions"], ",") {
		if name, value, ok := strings.Cut(strings.TrimSpace(pair), "="); ok {
			out[name] = value
		}
	}
	return out
}
