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
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(textfile.Decode(pem)) {
			return nil, errors.New("AWS_CA_BUNDLE: the file has no certificate; use the PEM format")
		}
	}
	return t, nil
}

// strictTransport refuses a success or a 404 that is not from S3, such as the page of a proxy. The library would take
// it for a stored, deleted or missing object, or for an empty listing.
type strictTransport struct{ next http.RoundTripper }

func (t strictTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if err := checkResponse(request, response); err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

func checkResponse(request *http.Request, r *http.Response) error {
	var lacks string
	switch method, query := request.Method, request.URL.Query(); {
	case r.StatusCode == http.StatusNotFound && method != http.MethodHead:
		return expectElement(r, "Code")
	case r.StatusCode/100 != 2:
	case query.Has("list-type"):
		return expectElement(r, "ListBucket")
	case query.Has("location"):
		return expectElement(r, "LocationConstraint")
	case query.Has("uploads"):
		return expectElement(r, "UploadId")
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
func expectElement(r *http.Response, name string) error {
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
	return fmt.Errorf("%w: it answered %d without the element %s", errNotS3, r.StatusCode, name)
}
