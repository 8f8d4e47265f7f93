package kafkaclient

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/keystore"
	"chronik/protocol/sasl"
)

var mechanisms = []string{sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512, sasl.OAuthBearer}

// Validate checks settings without connecting. The error wraps ErrConfig.
func Validate(s cluster.LinkSource) error {
	if err := validate(s); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return nil
}

func validate(s cluster.LinkSource) error {
	if len(s.Servers) == 0 {
		return errors.New("the source has no address")
	}
	for _, addr := range s.Servers {
		host, port, _ := net.SplitHostPort(addr)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
			return fmt.Errorf("invalid address %.300q; use HOST:PORT", addr)
		}
	}
	_, err := tlsConfig(s.TLS, "")
	switch login := s.SASL; {
	case err != nil || login == nil:
	case !slices.Contains(mechanisms, login.Mechanism):
		err = fmt.Errorf("unsupported SASL mechanism %.64q; use one of %s", login.Mechanism, strings.Join(mechanisms, ", "))
	case login.Password == "" || (login.User == "" && login.Mechanism != sasl.OAuthBearer):
		err = fmt.Errorf("the credentials for %s are missing", login.Mechanism)
	case login.TokenURL != "":
		_, err = parseURL(login.TokenURL)
	}
	return err
}

func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, errors.New("invalid URL; use http://HOST or https://HOST") // it may contain a password
	}
	return u, nil
}

// tlsConfig builds the TLS configuration for connecting to host. A nil t selects the defaults.
func tlsConfig(t *cluster.LinkTLS, host string) (*tls.Config, error) {
	if t == nil {
		t = &cluster.LinkTLS{}
	}
	c := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if t.CAs != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(t.CAs)) {
			return nil, errors.New("the trust store has no certificate")
		}
	}
	if t.Certificate != "" || t.Key != "" {
		pair, err := tls.X509KeyPair([]byte(t.Certificate), []byte(t.Key))
		if err != nil {
			return nil, fmt.Errorf("invalid client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if t.AnyHost {
		c.InsecureSkipVerify = true
		c.VerifyConnection = func(s tls.ConnectionState) error {
			_, err := keystore.VerifyChain(s.PeerCertificates, c.RootCAs)
			return err
		}
	}
	return keystore.ForHost(c, host), nil
}
