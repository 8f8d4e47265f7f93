package backend

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"chronik/protocol/textfile"
)

var regionName = regexp.MustCompile(`^[\w-]{0,64}$`)

// endpointOf returns the address of a service, "s3" or "sts".
func endpointOf(service, region string, getenv func(string) string) (*url.URL, error) {
	for _, name := range []string{"AWS_ENDPOINT_URL_" + strings.ToUpper(service), "AWS_ENDPOINT_URL"} {
		if getenv(name) == "" {
			continue
		}
		u, err := url.Parse(strings.TrimSuffix(getenv(name), "/"))
		web := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
		if !web || *u != (url.URL{Scheme: u.Scheme, Host: u.Host}) {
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

// newTransport returns an HTTP transport that trusts the CAs in the file that caVariable names, or else the system's.
func newTransport(o Options, caVariable string) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: o.Dial, DisableCompression: true,
		MaxIdleConnsPerHost: 32, IdleConnTimeout: 15 * time.Second, TLSHandshakeTimeout: 10 * time.Second,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if o.Dial == nil {
		t.DialContext = (&net.Dialer{Timeout: 5 * time.Second}).DialContext
	}
	if name := o.Getenv(caVariable); name != "" {
		pem, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", caVariable, err)
		}
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(textfile.Decode(pem)) {
			return nil, fmt.Errorf("%s: the file has no certificate; use the PEM format", caVariable)
		}
	}
	return t, nil
}

// strictTransport refuses a success or a 404 that is not from the service, such as the page of a proxy. The libraries
// would take it for a stored, deleted or missing object, or for an empty listing.
type strictTransport struct {
	next  http.RoundTripper
	check func(*http.Request, *http.Response) error
}

func (t strictTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if err := t.check(request, response); err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

func checkResponse(request *http.Request, r *http.Response) error {
	var lacks string
	switch method, query := request.Method, request.URL.Query(); {
	case r.StatusCode == http.StatusNotFound && method != http.MethodHead:
		return expectElement(r, "Code", errNotS3)
	case r.StatusCode/100 != 2:
	case query.Has("list-type"):
		return expectElement(r, "ListBucket", errNotS3)
	case query.Has("location"):
		return expectElement(r, "LocationConstraint", errNotS3)
	case query.Has("uploads"):
		return expectElement(r, "UploadId", errNotS3)
	case method == http.MethodPost: // the library checks the result of a multipart upload
	case method == http.MethodPut && (r.Header.Get("ETag") == "" || r.ContentLength > 0):
		lacks = "the receipt of an upload"
	case r.ContentLength != 0 && (method == http.MethodDelete || strings.Contains(r.Header.Get("Content-Type"), "html")):
		lacks = "an S3 response"
	}
	if lacks != "" {
		return fmt.Errorf("%w: it answered %d without %s", errNotS3, r.StatusCode, lacks)
	}
	return nil
}

// expectElement looks for an XML element near the start of a body, which stays readable.
func expectElement(r *http.Response, name string, missing error) error {
	body := bufio.NewReader(r.Body)
	r.Body = struct {
		io.Reader
		io.Closer
	}{body, r.Body}
	head, err := body.Peek(body.Size())
	switch {
	case bytes.Contains(head, []byte("<"+name)):
		return nil
	case err != nil && !errors.Is(err, io.EOF):
		return err
	}
	return fmt.Errorf("%w: it answered %d without the element %s", missing, r.StatusCode, name)
}
