package backend

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSigner(t *testing.T) {
	env := map[string]string{}
	options := Options{Getenv: func(name string) string { return env[name] }}
	const url = "https://glue.invalid/v1/catalogs/1:a/namespaces/n%20s?warehouse=1%3Aa"
	r, body := httptest.NewRequest(http.MethodPost, url, nil), []byte("{}")
	if err := (&Signer{options: options}).Sign(r, body, "glue", "r"); !strings.Contains(fmt.Sprint(err), noCredentials) {
		t.Errorf("without credentials: %v", err)
	}

	env = map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "token"}
	if err := (&Signer{options: options}).Sign(r, body, "glue", "r"); err != nil || r.URL.String() != url {
		t.Fatal(r.URL, err)
	}
	at, sum := r.Header.Get("X-Amz-Date"), fmt.Sprintf("%x", sha256.Sum256(body))
	canonical := strings.Join([]string{"POST", "/v1/catalogs/1%3Aa/namespaces/n%2520s", "warehouse=1%3Aa", "host:glue.invalid",
		"x-amz-content-sha256:" + sum, "x-amz-date:" + at, "x-amz-security-token:token", "",
		"host;x-amz-content-sha256;x-amz-date;x-amz-security-token", sum}, "\n")
	scope, key := at[:8]+"/r/glue/aws4_request", []byte("AWS4secret")
	for _, part := range append(strings.Split(scope, "/"),
		fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", at, scope, sha256.Sum256([]byte(canonical)))) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if got := r.Header.Get("Authorization"); !strings.HasSuffix(got, fmt.Sprintf("Signature=%x", key)) {
		t.Errorf("got %s, want the signature %x", got, key)
	}
}
