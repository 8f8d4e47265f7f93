package backend

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"chronik/actors/objectstore"
)

func writeTemp(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

// The dialer records and refuses every address, so nothing is looked up or contacted.
func TestOnlyTheEndpointIsDialed(t *testing.T) {
	const endpoint, tokens = "127.0.0.1:1", "127.0.0.1:2"
	keysFile := "AWS_SHARED_CREDENTIALS_FILE=" + writeTemp(t, "[default]\naws_access_key_id=a\naws_secret_access_key=b")
	token := "AWS_WEB_IDENTITY_TOKEN_FILE=" + writeTemp(t, "jwt")
	// This points the library's IAM provider at loopback too, should it be used.
	const container = "127.0.0.1:3"
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://"+container)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "")
	for name, c := range map[string]struct {
		role   bool
		env    []string
		dialed []string
	}{
		"nothing":             {false, nil, nil},
		"half of the keys":    {true, []string{staticKeys[0]}, nil},
		"role without token":  {false, []string{"AWS_ROLE_ARN=arn"}, nil},
		"missing token file":  {true, []string{"AWS_WEB_IDENTITY_TOKEN_FILE=/no/such/file"}, nil},
		"missing profile":     {true, []string{keysFile, "AWS_PROFILE=other"}, nil},
		"keys":                {true, staticKeys, []string{endpoint}},
		"file":                {true, []string{keysFile}, []string{endpoint}},
		"web identity":        {true, []string{token}, []string{tokens}},
		"role when asked for": {true, nil, []string{container}},
	} {
		var mu sync.Mutex
		var dialed []string
		s := openWith(t, Options{InstanceRole: c.role, Dial: func(_ context.Context, _, to string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			dialed = append(dialed, to)
			return nil, errors.New("refused")
		}}, append(c.env, "AWS_ENDPOINT_URL=http://"+endpoint, "AWS_ENDPOINT_URL_STS=http://"+tokens)...)
		if len(dialed) > 0 {
			t.Errorf("%s: opening the store dialed %v", name, dialed)
		}
		_, err := s.List(t.Context(), "", "")
		want := objectstore.ErrUnavailable
		if c.dialed == nil {
			want = objectstore.ErrDenied
		}
		if !slices.Equal(slices.Compact(dialed), c.dialed) || !errors.Is(err, want) {
			t.Errorf("%s: dialed %v, want %v; %v", name, dialed, c.dialed, err)
		}
	}
}

// signedBy answers S3's requests if they have the key id, and those for a token if they have the right web identity.
func signedBy(id string, exchanges *atomic.Int64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch identity := r.PostFormValue("WebIdentityToken"); {
		case identity == "good-jwt" && r.PostFormValue("RoleArn") == "arn":
			exchanges.Add(1)
			_, _ = io.WriteString(w, `<AssumeRoleWithWebIdentityResponse
				xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
				<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>`+id+`</AccessKeyId>
				<SecretAccessKey>s</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
		case strings.Contains(r.Header.Get("Authorization"), "Credential="+id+"/"):
			w.WriteHeader(http.StatusNoContent)
		default:
			refuse(w, http.StatusForbidden, "AccessDenied", "invalid token "+identity)
		}
	}
}

func TestWebIdentity(t *testing.T) {
	t.Parallel()
	var exchanges atomic.Int64
	token := writeTemp(t, "expired-jwt\n")
	s := serve(t, signedBy("temporary", &exchanges), "AWS_WEB_IDENTITY_TOKEN_FILE="+token, "AWS_ROLE_ARN=arn")
	if err := s.Delete(t.Context(), "x"); !errors.Is(err, objectstore.ErrDenied) ||
		!strings.Contains(err.Error(), "invalid token [hidden]") {
		t.Errorf("got %v", err)
	}
	must(t, os.WriteFile(token, []byte("good-jwt\n"), 0o600))
	must(t, errors.Join(s.Delete(t.Context(), "x"), s.Delete(t.Context(), "x")))
	if exchanges.Load() != 1 {
		t.Errorf("the token was exchanged %d times", exchanges.Load())
	}
}

func TestCredentialsFile(t *testing.T) {
	t.Parallel()
	file := writeTemp(t, "[broker]\naws_secret_access_key private\n")
	s := serve(t, signedBy("second", nil), "AWS_SHARED_CREDENTIALS_FILE="+file, "AWS_PROFILE=broker")
	if err := s.Delete(t.Context(), "x"); !errors.Is(err, objectstore.ErrDenied) ||
		strings.Contains(err.Error(), "key private") {
		t.Errorf("got %v", err)
	}
	must(t, os.WriteFile(file, []byte("[default]\naws_access_key_id = first\naws_secret_access_key = s\n"+
		"[broker]\naws_access_key_id = second\naws_secret_access_key = s\n"), 0o600))
	must(t, s.Delete(t.Context(), "x"))
}
