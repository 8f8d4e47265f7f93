package netio

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"time"

	"chronik/protocol/keystore"
)

// maxFile is the size limit for files named in settings. A trust store with all public CAs is about 200 KiB.
const maxFile = 4 << 20

// ReadFile implements Env.ReadFile. It refuses pipes and devices, which could block for ever.
func ReadFile(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return readAtMost(f, name)
}

// fetchTimeout bounds Fetch, during which logins with tokens wait.
const fetchTimeout = 5 * time.Second

// Fetch implements Env.Fetch. It follows no redirect, which could lead from TLS to plaintext.
func Fetch(u *url.URL, roots *x509.CertPool) ([]byte, error) {
	client := &http.Client{Timeout: fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
			TLSClientConfig: keystore.ForHost(&tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, u.Hostname())}}
	resp, err := client.Get(u.String())
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("HTTP status %d", resp.StatusCode)
	}
	return readAtMost(resp.Body, "the response")
}

func readAtMost(r io.Reader, name string) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if len(b) > maxFile {
		return nil, fmt.Errorf("%s has more than %d MiB", name, maxFile>>20)
	}
	return b, err
}
