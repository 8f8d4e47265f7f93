package backend

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"chronik/actors/objectstore"
)

// issuer is a token service whose keys last an hour, with a clock that the test sets.
type issuer struct {
	minute, requests atomic.Int64
	failure          atomic.Pointer[tokenFailure]
}

type tokenFailure struct {
	status int // 0: the connection breaks
	code   string
	kind   error
}

func (i *issuer) now() time.Time { return time.Unix(4e9+60*i.minute.Load(), 0) }

func (i *issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.requests.Add(1)
	expiry := i.now().Add(time.Hour).Format(time.RFC3339)
	switch f := i.failure.Load(); {
	case f != nil && f.status == 0:
		panic(http.ErrAbortHandler)
	case f != nil && f.code == "":
		w.WriteHeader(f.status)
	case f != nil:
		refuse(w, f.status, f.code, "no successor for the-secret")
	case r.Method == http.MethodGet:
		_, _ = fmt.Fprintf(w, `{"AccessKeyId": "id", "SecretAccessKey": "the-secret", "Expiration": %q}`, expiry)
	default:
		_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
			<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>id</AccessKeyId>
			<SecretAccessKey>the-secret</SecretAccessKey><Expiration>%s</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, expiry)
	}
}

func TestKeysOutlastAFailedRenewal(t *testing.T) {
	var service issuer
	tokens, bucket := httptest.NewServer(&service), httptest.NewServer(signedBy("id", nil))
	defer tokens.Close()
	defer bucket.Close()
	// These point the library's provider of the instance role at the mock.
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", tokens.URL)
	for _, name := range []string{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_WEB_IDENTITY_TOKEN_FILE",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		t.Setenv(name, "")
	}
	outage, denied := objectstore.ErrUnavailable, objectstore.ErrDenied
	for source, tokenFile := range map[string]string{"web identity": writeTemp(t, "jwt"), "instance role": ""} {
		failures := []tokenFailure{{503, "ServiceUnavailable", outage}, {502, "", outage}, {429, "", outage},
			{200, "", outage}, {0, "", outage}, {403, "AccessDenied", denied}, {404, "", denied}}
		if tokenFile != "" {
			failures = append(failures, tokenFailure{400, "Throttling", outage})
		}
		for _, f := range failures {
			t.Run(fmt.Sprint(source, " ", f.status), func(t *testing.T) {
				service.failRenewal(t, f, openWith(t, Options{InstanceRole: true}, "AWS_ENDPOINT_URL="+bucket.URL,
					"AWS_ENDPOINT_URL_STS="+tokens.URL, "AWS_WEB_IDENTITY_TOKEN_FILE="+tokenFile))
			})
		}
	}
}

func (i *issuer) failRenewal(t *testing.T, f tokenFailure, s *s3Store) {
	s.keys.now = i.now
	requestAt := func(minute int64) error {
		i.minute.Store(minute)
		return s.Delete(t.Context(), "x")
	}
	expectCause := func(when string, err error) {
		text := fmt.Sprint(err)
		if !strings.Contains(text, "token service") || strings.Contains(text, "the-secret") ||
			strings.Contains(text, noCredentials) {
			t.Errorf("%s: %v", when, err)
		}
	}
	i.failure.Store(nil)
	must(t, requestAt(0))
	i.failure.Store(&f)
	must(t, errors.Join(requestAt(47), s.RenewalError()))
	must(t, requestAt(49))
	expectCause("while the keys are valid", s.RenewalError())
	text, expiry := fmt.Sprint(s.RenewalError()), i.now().Add(11*time.Minute).UTC().Format(time.RFC3339)
	if !strings.Contains(text, expiry) || strings.Contains(text, "keys: EOF") {
		t.Errorf("expected the expiry %s and a clear cause: %s", expiry, text)
	}
	asked := i.requests.Load()
	must(t, requestAt(49))
	if i.requests.Load() != asked {
		t.Error("every request asks the failing service")
	}
	must(t, requestAt(59))
	err := requestAt(60)
	expectCause("after they have expired", err)
	if !errors.Is(err, f.kind) {
		t.Errorf("got %v, expected %v", err, f.kind)
	}
	i.failure.Store(nil)
	must(t, errors.Join(requestAt(60), s.RenewalError()))
}

func TestKeysOutlastTheRewritingOfTheirFile(t *testing.T) {
	t.Parallel()
	const text = "[default]\naws_access_key_id = id\naws_secret_access_key = the-secret\n"
	var clock issuer
	file := writeTemp(t, text)
	s := serve(t, signedBy("id", nil), "AWS_SHARED_CREDENTIALS_FILE="+file)
	s.keys.now = clock.now
	for _, content := range []string{text, "", text} {
		must(t, os.WriteFile(file, []byte(content), 0o600))
		clock.minute.Add(1)
		must(t, s.Delete(t.Context(), "x"))
		if err := s.RenewalError(); (err == nil) != (content == text) {
			t.Errorf("with %q in the file: %v", content, err)
		}
	}
}
