package backend

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
	"chronik/protocol/config"
)

const testSAS = "AZURE_STORAGE_SAS_TOKEN=?sv=2026-02-06&sig=private%2Bsignature%3D\n"

func azureAt(t *testing.T, o Options, endpoint string, env ...string) *azureStore {
	t.Helper()
	o.Getenv = storetest.Getenv(append(env, "AZURE_STORAGE_SERVICE_ENDPOINT="+endpoint+"/account")...)
	o.Dial = storetest.DialLoopback
	store, err := o.Open("az://box/p")
	must(t, err)
	s := store.(*azureStore)
	s.retries.backoff = time.Microsecond
	return s
}

// serveAzure returns a store whose server answers in ways that Azurite cannot be made to.
func serveAzure(t *testing.T, handler http.HandlerFunc) *azureStore {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("x-ms-request-id", "1")
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	return azureAt(t, Options{}, server.URL, testSAS)
}

func refuseAzure(status int, code, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("x-ms-error-code", code)
		refuse(w, status, code, message)
	}
}

// everyRequest returns the error of each kind of request.
func everyRequest(t *testing.T, s objectstore.Store) map[string]error {
	ctx := t.Context()
	_, get := s.Get(ctx, "key", 100)
	_, stat := s.Stat(ctx, "key")
	_, list := s.List(ctx, "", "")
	return map[string]error{"get": get, "stat": stat, "list": list, "delete": s.Delete(ctx, "key"),
		"read": s.ReadAt(ctx, "key", make([]byte, 4), 0), "put": s.Put(ctx, "key", 1, strings.NewReader("x"))}
}

func TestAzureFailuresAreClassifiedAndRetried(t *testing.T) {
	t.Parallel()
	cutOff := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Range", "bytes 2-5/9")
		object(w, 206, 4, "23")
	}
	for name, c := range map[string]struct {
		answer   http.HandlerFunc
		kind     error
		text     string
		attempts int64
	}{
		"throttled":    {refuseAzure(503, "ServerBusy", ""), objectstore.ErrUnavailable, "503 ServerBusy; check", 8},
		"timed out":    {refuseAzure(500, "OperationTimedOut", ""), objectstore.ErrUnavailable, "500", 3},
		"no blob":      {refuseAzure(404, "BlobNotFound", ""), objectstore.ErrNotFound, "key", 1},
		"no container": {refuseAzure(404, "ContainerNotFound", ""), objectstore.ErrMisconfigured, "create the container box", 1},
		"no role":      {refuseAzure(403, "AuthorizationPermissionMismatch", ""), objectstore.ErrDenied, "Data Contributor", 1},
		"firewall":     {refuseAzure(403, "AuthorizationFailure", ""), objectstore.ErrDenied, "network rules", 1},
		"archived":     {refuseAzure(409, "BlobArchived", ""), objectstore.ErrArchived, "rehydrate", 1},
		"echo": {refuseAzure(403, "AuthenticationFailed", "private+signature= private%2Bsignature%3D.\nRequestId:1"),
			objectstore.ErrDenied, "[hidden] [hidden]; correct or renew the credentials from AZURE_STORAGE_SAS_TOKEN", 1},
		"redirect": {func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.URL.String(), http.StatusFound) },
			objectstore.ErrMisconfigured, "302", 1},
		"range ignored": {func(w http.ResponseWriter, _ *http.Request) { object(w, 200, 9, "012345678") },
			objectstore.ErrMisconfigured, "range", 1},
		"cut off": {cutOff, objectstore.ErrUnavailable, "EOF", 3},
		"closed":  {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, objectstore.ErrUnavailable, "reach", 3},
	} {
		var attempts atomic.Int64
		s := serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
			attempts.Add(1)
			c.answer(w, r)
		})
		err := s.ReadAt(t.Context(), "key", make([]byte, 4), 2)
		if !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) || attempts.Load() != c.attempts ||
			strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v, after %d attempts", name, err, attempts.Load())
		}
	}
}

func TestAzureSilentServerTimesOut(t *testing.T) {
	t.Parallel()
	s := serveAzure(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	s.retries.timeout = 10 * time.Millisecond
	if err := s.Put(t.Context(), "key", 1, strings.NewReader("x")); !errors.Is(err, objectstore.ErrUnavailable) {
		t.Errorf("got %v", err)
	}
}

func TestAzurePageOfAProxyIsNoAnswer(t *testing.T) {
	t.Parallel()
	const page = "<html><body>Please sign in</body></html>"
	for _, status := range []int{200, 201, 202, 404} {
		s := serveAzure(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Del("x-ms-request-id")
			object(w, status, len(page), page)
		})
		for name, err := range everyRequest(t, s) {
			if !errors.Is(err, objectstore.ErrMisconfigured) || strings.Contains(err.Error(), "private") {
				t.Errorf("%s with status %d: %v", name, status, err)
			}
		}
	}
}

func TestAzureAccount(t *testing.T) {
	t.Parallel()
	const connect, key = "AZURE_STORAGE_CONNECTION_STRING=", "AZURE_STORAGE_KEY=a2V5"
	const public = "https://acct.blob.core.windows.net acct.dfs.core.windows.net "
	for want, env := range map[string][]string{
		public + "a2V5":       {"AZURE_STORAGE_ACCOUNT=acct\r\n", key + "\n"},
		public + "a2U=":       {connect + `"DefaultEndpointsProtocol=https;AccountName=acct;AccountKey=a2U=;"`, key, "AZURE_STORAGE_ACCOUNT=other"},
		public + "sv=1&sig=x": {connect + "BlobEndpoint=https://acct.blob.core.windows.net/; SharedAccessSignature=sv=1&sig=x", key},
		public + "sv=1&sig=y": {"AZURE_STORAGE_ACCOUNT='acct'", "AZURE_STORAGE_SAS_TOKEN=\ufeff\"?sv=1&sig=y\"\r\n"},
		public + "a2V6":       {"AZURE_STORAGE_ACCOUNT=\ufeffacct", `AZURE_STORAGE_KEY="a2V6"`},
		public + "sv=1&sig=z": {connect + "\ufeff" + `AccountName=acct;SharedAccessSignature="sv=1&sig=z"`},
		"https://acct.blob.core.chinacloudapi.cn acct.dfs.core.chinacloudapi.cn ": {connect + "accountname=acct;EndpointSuffix=core.chinacloudapi.cn"},
		"https://acct.privatelink.blob.core.windows.net acct.dfs.core.windows.net ": {
			"AZURE_STORAGE_SERVICE_ENDPOINT=https://acct.privatelink.blob.core.windows.net"},
		"http://127.0.0.1:1/acct acct.dfs.core.windows.net a2V5": {connect + "BlobEndpoint=http://127.0.0.1:1/acct", key},
	} {
		a, err := azureAccountOf(storetest.Getenv(env...))
		must(t, err)
		if got := fmt.Sprint(a.endpoint, " ", a.dataLakeHost(), " ", a.key, a.sas); got != want {
			t.Errorf("%q: got %q, want %q", env, got, want)
		}
	}
}

func TestInvalidAzureVariablesAreNotQuoted(t *testing.T) {
	t.Parallel()
	const connect, endpoint = "AZURE_STORAGE_CONNECTION_STRING=", "AZURE_STORAGE_SERVICE_ENDPOINT="
	for variable, want := range map[string]string{
		connect + "private":                                                   "NAME=VALUE",
		connect + "UseDevelopmentStorage=true":                                "BlobEndpoint",
		connect + "AccountName=private/;AccountKey=AA":                        "AccountName",
		endpoint + "https://127.0.0.1/?sig=private":                           "without user",
		endpoint + "https://127.0.0.1/private":                                "container",
		endpoint + "https://private@127.0.0.1":                                "without user",
		"AZURE_STORAGE_KEY=private!":                                          "AZURE_STORAGE_KEY",
		"AZURE_STORAGE_SAS_TOKEN=private":                                     "sig=",
		"AZURE_STORAGE_SAS_TOKEN=https://127.0.0.1/box?sp=r&sv=1&sig=private": "only the query",
		connect + "SharedAccessSignature=/box?sp=r&sv=1&sig=private":          "only the query",
		"AZURE_CLIENT_SECRET=private":                                         "AZURE_TENANT_ID",
		"AZURE_STORAGE_ACCOUNT=":                                              "AZURE_STORAGE_ACCOUNT",
		"MSAL_FORCE_REGION=TryAutoDetect":                                     "metadata service",
		"NOTHING=":                                                            "no credentials",
	} {
		env := storetest.Getenv("AZURE_STORAGE_ACCOUNT=acct", endpoint+"https://127.0.0.1", variable)
		_, err := Options{Getenv: env, Dial: storetest.DialLoopback}.Open("az://box")
		if !errors.Is(err, objectstore.ErrMisconfigured) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v", variable, err)
		}
	}
}

func TestAzureTableURL(t *testing.T) {
	t.Parallel()
	o := Options{Getenv: storetest.Getenv("AZURE_STORAGE_SERVICE_ENDPOINT=http://127.0.0.1:1/acct", testSAS), Dial: storetest.DialLoopback}
	for url, want := range map[string]string{"az://box": "abfss://box@acct.dfs.core.windows.net",
		"az://box/a@b/c": "abfss://box@acct.dfs.core.windows.net/a@b/c", "file:///x": "file:///x"} {
		c, err := objectstore.NewClient(url, o.Open, objectstore.Goroutines{})
		must(t, err)
		if got := c.TableURL(); got != want || objectstore.StoreURL(got) != c.URL() {
			t.Errorf("%s: got %s, and back %s", url, got, objectstore.StoreURL(got))
		}
	}
}

func TestAzureAccountIsPartOfTheURL(t *testing.T) {
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint=http://127.0.0.1:1/acct;AccountKey=a2V5")
	s := &config.Settings{ObjectStore: "az://box/new/", RestoreFrom: "az://box/old"}
	c, err := NewClient(s)
	must(t, err)
	if c.URL() != "az://box@acct/new" || s.RestoreFrom != "az://box@acct/old" {
		t.Errorf("the store is %s, and the source %s", c.URL(), s.RestoreFrom)
	}
	_, err = c.Open(s.RestoreFrom)
	must(t, err)
	if _, err := c.Open("az://box@other/old"); !errors.Is(err, objectstore.ErrMisconfigured) {
		t.Errorf("opening a prefix of another account: %v", err)
	}
	// A SAS token would work, and the node would report the wrong account.
	_, err = azureAccountOf(storetest.Getenv("AZURE_STORAGE_ACCOUNT=acct", "AZURE_STORAGE_SERVICE_ENDPOINT=https://other.blob.core.test"))
	if !strings.Contains(fmt.Sprint(err), "another storage account") {
		t.Errorf("an endpoint of another account: %v", err)
	}
}

func FuzzAzureAccount(f *testing.F) {
	f.Add("AccountName=acct;AccountKey=a2V5;EndpointSuffix=example.test")
	f.Add("BlobEndpoint=http://127.0.0.1/acct;SharedAccessSignature=sv=1&sig=x")
	f.Fuzz(func(t *testing.T, text string) {
		a, err := azureAccountOf(storetest.Getenv("AZURE_STORAGE_CONNECTION_STRING=" + text))
		if err == nil && (strings.ContainsAny(a.endpoint.String(), "?@#") || !hostName.MatchString(a.dataLakeHost())) {
			t.Errorf("%q has the endpoint %s and the host %s", text, a.endpoint, a.dataLakeHost())
		}
	})
}

func TestAzureVersionIsPinned(t *testing.T) {
	t.Parallel()
	everyRequest(t, serveAzure(t, func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Values("x-ms-version"); len(got) != 1 || got[0] != azureVersion {
			t.Errorf("%s has the versions %q", r.Method, got)
		}
		w.WriteHeader(http.StatusForbidden)
	}))
}
