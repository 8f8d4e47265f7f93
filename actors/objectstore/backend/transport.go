package backend

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

var regionName = regexp.MustCompile(`^[\w-]{0,64}$`)

// endpointOf returns the address of a service, "s3" or "sts".
func endpointOf(service, region string, getenv func(string) string) (*url.URL, error) {
	for _, name := range []string{"AWS_ENDPOINT_URL_" + strings.ToUpper(service), "AWS_ENDPOINT_URL"} {
		if getenv(name) == "" {
			continue
		}
		u, err := url.Parse(strings.TrimSuffix(getenv(name), "/"))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
			*u != (url.URL{Scheme: u.Scheme, Host: u.Host}) {
			return nil, fmt.Errorf("invalid %s; use http(s)://HOST[:PORT] without user or path", name)
		}
		return u, nil
	}
	host := service + "." + region + ".amazonaws.com"
	if region == "" {
		host = service + ".amazonaws.com"
	} else if strings.HasPrefix(region, "cn-") {
		host += ".cn"
	}
	return &url.URL{Scheme: "https", Host: host}, nil
}

func newTransport(o Options) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: o.Dial, DisableCompression: true,
		MaxIdleConnsPerHost: 32, IdleConnTimeout: 15 * time.Second, TLSHandshakeTimeout: 10 * time.Second,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if o.Dial == nil {
		t.DialContext = (&net.Dialer{Timeout: 5 * time.Second}).DialContext
	}
	if name := o.Getenv("AWS_CA_BUNDLE"); name != "" {
		pem, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
		}
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, errors.New("AWS_CA_BUNDLE: the file has no certificate; use the PEM format")
		}
	}
	return t, nil
}

// strictTransport refuses a 404 that is not an S3 error, such as that of a load balancer without a route. The
// library would report it as a missing object.
type strictTransport struct{ next http.RoundTripper }

func (t strictTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err == nil && response.StatusCode == http.StatusNotFound && request.Method != http.MethodHead &&
		!strings.Contains(response.Header.Get("Content-Type"), "xml") {
		_ = response.Body.Close()
		return nil, fmt.Errorf("%w: it answered 404 without an error code", errNotS3)
	}
	return response, err
}
