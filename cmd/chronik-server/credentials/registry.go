package credentials

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
)

// Registry says how to reach a schema registry over HTTP.
type Registry struct {
	URL            string
	User, Password string
	Token          string
	TLS            *tls.Config
}

// ForRegistry reads the properties of Confluent's registry clients, and a file of CAs. Either name may be empty.
func ForRegistry(properties, ca string) (Registry, error) {
	r, p, err := readRegistry(properties, ca)
	if err == nil {
		r.TLS, err = tlsConfig(p)
	}
	return r, err
}

// readRegistry returns the URL and login, and the properties that describe TLS.
func readRegistry(properties, ca string) (r Registry, p map[string]string, err error) {
	var file map[string]string
	if properties != "" {
		if file, err = ReadProperties(properties); err != nil {
			return r, p, err
		}
	}
	p, forKafka := map[string]string{}, servers(file)+file["security.protocol"] != ""
	for key, value := range file {
		name, prefixed := strings.CutPrefix(key, "schema.registry.")
		if prefixed || (p[name] == "" && (!forKafka || strings.Contains(name, ".auth."))) {
			p[name] = value
		}
	}
	if err := normalize(p); err != nil {
		return r, p, err
	}
	for _, key := range []string{"basic.auth.credentials.source", "bearer.auth.credentials.source"} {
		if v := strings.TrimSpace(p[key]); v != "" && v != "URL" && v != "USER_INFO" && v != "STATIC_TOKEN" {
			return r, p, fmt.Errorf("%s=%s is not supported; use basic.auth.user.info or bearer.auth.token", key, v)
		}
	}
	var complete bool
	r.User, r.Password, complete = strings.Cut(strings.TrimSpace(p["basic.auth.user.info"]), ":")
	if r.User != "" && !complete {
		return r, p, errors.New("basic.auth.user.info must be USER:PASSWORD")
	}
	r.URL, r.Token = strings.TrimSpace(p["url"]), strings.TrimSpace(p["bearer.auth.token"])
	p["ssl.truststore.location"] = cmp.Or(ca, p["ssl.truststore.location"])
	return r, p, nil
}
