package backend

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
)

// azureCloud is a token service, a metadata service and a blob service on one loopback port.
type azureCloud struct {
	url     string
	env     []string
	status  atomic.Int64 // of the responses to requests for tokens
	lastAsk atomic.Pointer[string]
}

func startAzureCloud(t *testing.T) *azureCloud {
	c := &azureCloud{}
	c.status.Store(http.StatusOK)
	server := httptest.NewTLSServer(c)
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	c.url = server.URL
	c.env = []string{"AZURE_CA_BUNDLE=" + ca, "AZURE_AUTHORITY_HOST=" + c.url, "AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID=client"}
	// The SDK reads these itself, and then asks the mock instead of the metadata address.
	t.Setenv("IDENTITY_ENDPOINT", c.url+"/metadata")
	t.Setenv("IDENTITY_HEADER", "header")
	t.Setenv("AZURE_REGIONAL_AUTHORITY_NAME", "")
	t.Setenv("MSAL_FORCE_REGION", "")
	return c
}

func (c *azureCloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		_, _ = fmt.Fprintf(w, `{"token_endpoint": "%[1]s/token", "authorization_endpoint": "%[1]s/authorize", "issuer": "%[1]s/v2.0"}`, c.url+"/tenant")
	case r.URL.Path == "/tenant/token", r.URL.Path == "/metadata":
		proof := r.FormValue("client_assertion") + r.FormValue("client_secret")
		c.lastAsk.Store(new(r.URL.Path + " " + r.FormValue("client_id") + " " + proof))
		status := int(c.status.Load())
		w.WriteHeader(status)
		if status == http.StatusOK { // the SDK renews a token that has less than five minutes left
			_, _ = fmt.Fprint(w, `{"access_token": "private-token", "expires_in": 200, "token_type": "Bearer"}`)
		} else {
			_, _ = fmt.Fprintf(w, `{"error": "invalid_client", "error_description": "refused %s"}`, proof)
		}
	case r.Header.Get("Authorization") == "Bearer private-token":
		refuseAzure(404, "BlobNotFound", "")(w, r)
	default:
		refuseAzure(403, "AuthenticationFailed", "")(w, r)
	}
}

func TestAzureIdentities(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, []byte("private-assertion\r\n"), 0o600))
	for variable, asked := range map[string]string{
		"AZURE_FEDERATED_TOKEN_FILE=" + file: "/tenant/token client private-assertion",
		"AZURE_CLIENT_SECRET=private-secret": "/tenant/token client private-secret",
		"NOTHING=":                           "/metadata client ",
	} {
		c := startAzureCloud(t)
		s := azureAt(t, Options{InstanceRole: true}, c.url, append(c.env, variable)...)
		if c.lastAsk.Load() != nil {
			t.Errorf("%s: opening has made a request", asked)
		}
		for _, step := range []struct {
			status int64
			kind   error
		}{{400, objectstore.ErrDenied}, {503, objectstore.ErrUnavailable}, {200, objectstore.ErrNotFound}} {
			c.status.Store(step.status)
			_, err := s.Get(t.Context(), "key", 1)
			if !errors.Is(err, step.kind) || strings.Contains(err.Error(), "private") || s.RenewalError() != nil {
				t.Fatalf("%s, status %d: %v, %v", asked, step.status, err, s.RenewalError())
			}
		}
		if got := *c.lastAsk.Load(); got != asked {
			t.Errorf("asked %q, want %q", got, asked)
		}

		renew := policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}, EnableCAE: true}
		c.status.Store(400)
		_, _ = s.credentials.GetToken(t.Context(), renew) // as the SDK does half a minute later
		_, err := s.Get(t.Context(), "key", 1)
		stale := fmt.Sprint(s.RenewalError())
		if !errors.Is(err, objectstore.ErrNotFound) || !strings.Contains(stale, "expires at") || strings.Contains(stale, "private") {
			t.Errorf("%s, after a failed renewal: %v, %s", asked, err, stale)
		}
		c.status.Store(200)
		if _, err := s.credentials.GetToken(t.Context(), renew); err != nil || s.RenewalError() != nil {
			t.Errorf("%s, after a renewal: %v, %v", asked, err, s.RenewalError())
		}
	}
}

func TestAzureIdentityNeedsTheOptionAndTLS(t *testing.T) {
	c := startAzureCloud(t)
	for want, test := range map[string]struct {
		role     bool
		endpoint string
	}{"no credentials": {false, c.url}, "use an https endpoint": {true, "http://127.0.0.1:1"}} {
		env := storetest.Getenv(append(c.env, "AZURE_STORAGE_SERVICE_ENDPOINT="+test.endpoint+"/account")...)
		_, err := Options{InstanceRole: test.role, Getenv: env, Dial: storetest.DialLoopback}.Open("az://box")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestExpiringSASIsReported(t *testing.T) {
	t.Parallel()
	for days, want := range map[int]bool{-1: false, 3: true, 9: false} {
		for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z", time.DateOnly} {
			end := time.Now().UTC().AddDate(0, 0, days).Format(layout)
			s := azureAt(t, Options{}, "http://127.0.0.1:1", "AZURE_STORAGE_SAS_TOKEN=sv=1&sig=x&se="+end)
			if err := s.RenewalError(); (err != nil) != want {
				t.Errorf("%s: %v", end, err)
			}
		}
	}
}
