package backend

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"chronik/actors/objectstore"
	"chronik/protocol/textfile"
)

const (
	// credentialsTimeout bounds a request for temporary credentials.
	credentialsTimeout = 5 * time.Second
	// rereadEvery is how long keys without an expiry are used before their source is read again.
	rereadEvery = time.Minute

	noCredentials = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or see `chronik-server help object-store`"
)

// credentialsError means that a request could not be signed.
type credentialsError struct {
	kind          error
	cause, remedy string // cause may contain secrets
}

func (e *credentialsError) Error() string { return "no credentials" }

// provider is the one source of credentials that the environment selects. It never falls back to another, nor to
// anonymous requests. The library serializes the calls of its credentials.Provider methods.
type provider struct {
	origin   string
	retrieve func() (credentials.Value, error)
	now      func() time.Time

	current credentials.Value
	renewAt time.Time
	stale   atomic.Pointer[credentialsError] // why current, which is still in use, was not renewed

	redactor
}

// redactor keeps secrets out of errors.
type redactor struct {
	mu      sync.Mutex
	secrets []string // the most recent ones
}

func newProvider(o Options, region string, transport *http.Transport) (*provider, error) {
	p, env := &provider{now: time.Now}, o.Getenv
	file := env("AWS_SHARED_CREDENTIALS_FILE")
	named := file != "" || env("AWS_PROFILE") != ""
	if file == "" && env("HOME") != "" {
		file = filepath.Join(env("HOME"), ".aws", "credentials")
	}
	_, fileErr := os.Stat(file)
	switch {
	case env("AWS_ACCESS_KEY_ID") != "" || env("AWS_SECRET_ACCESS_KEY") != "":
		p.origin = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
		p.retrieve = func() (credentials.Value, error) {
			return keys(env("AWS_ACCESS_KEY_ID"), env("AWS_SECRET_ACCESS_KEY"), env("AWS_SESSION_TOKEN"))
		}
	case env("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		endpoint, err := endpointOf("sts", region, env)
		if err != nil {
			return nil, err
		}
		p.useWebIdentity(endpoint, env("AWS_WEB_IDENTITY_TOKEN_FILE"), env("AWS_ROLE_ARN"), transport)
	case o.InstanceRole && !named && fileErr != nil:
		// This is the only type of the library that contacts a metadata address.
		direct := transport.Clone()
		direct.Proxy = nil
		service := &tokenService{transport: direct}
		p.origin, p.retrieve = "the instance role", service.retriever(&credentials.IAM{Client: service.client()})
	default:
		p.useFile(file, cmp.Or(env("AWS_PROFILE"), "default"))
	}
	return p, nil
}

// keys builds AWS credentials, and fails if the id or the secret is missing. It trims the newline that a secret from a
// file often has.
func keys(id, secret, token string) (credentials.Value, error) {
	v := credentials.Value{AccessKeyID: strings.TrimSpace(id), SecretAccessKey: strings.TrimSpace(secret),
		SessionToken: strings.TrimSpace(token), SignerType: credentials.SignatureV4}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, errors.New("the access key id or the secret access key is missing")
	}
	return v, nil
}

func (p *provider) useWebIdentity(endpoint *url.URL, file, role string, transport *http.Transport) {
	service := &tokenService{transport: transport}
	source := &credentials.STSWebIdentity{Client: service.client(), STSEndpoint: endpoint.String(),
		RoleARN: role, GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
			text, err := os.ReadFile(file)
			token := strings.TrimSpace(string(textfile.Decode(text)))
			p.remember(token)
			return &credentials.WebIdentityToken{Token: token}, err
		}}
	p.origin = "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN"
	p.retrieve = service.retriever(source)
}

// useFile selects a profile of the shared credentials file, from which it reads only static keys. The library's reader
// would also run programs and contact single sign-on services.
func (p *provider) useFile(name, profile string) {
	p.origin = fmt.Sprintf("profile %q of %s", profile, cmp.Or(name, "~/.aws/credentials"))
	p.retrieve = func() (credentials.Value, error) {
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			return credentials.Value{}, errors.New("no such file")
		} else if err != nil {
			return credentials.Value{}, err
		}
		file, err := ini.LoadSources(ini.LoadOptions{SpaceBeforeInlineComment: true}, []byte(strings.Join(textfile.Lines(text), "\n")))
		if err != nil { // it quotes the line
			return credentials.Value{}, errors.New("the file is not in INI format")
		}
		s := file.Section(profile)
		return keys(s.Key("aws_access_key_id").Value(), s.Key("aws_secret_access_key").Value(),
			s.Key("aws_session_token").Value())
	}
}

func (p *provider) IsExpired() bool { return !p.now().Before(p.renewAt) }

func (p *provider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

// Retrieve renews the keys. If that fails, it returns the previous ones for as long as they are valid.
func (p *provider) Retrieve() (credentials.Value, error) {
	v, err := p.retrieve()
	p.remember(p.current.SecretAccessKey, p.current.SessionToken, v.SecretAccessKey, v.SessionToken)
	if err == nil {
		p.current = v
	}
	now := p.now()
	left, temporary := p.current.Expiration.Sub(now), !p.current.Expiration.IsZero()
	if p.current.AccessKeyID == "" || (err != nil && temporary && left <= 0) {
		p.stale.Store(nil) // requests now fail with the error instead
		return credentials.Value{}, p.explain(err)
	}
	wait := rereadEvery
	switch {
	case temporary && err == nil:
		wait = left - left/5
	case temporary: // requests wait for each attempt, so space the attempts out
		wait = min(wait, max(left/4, time.Second), left)
	}
	p.renewAt = now.Round(0).Add(wait) // keys expire by the wall clock, also while the machine is suspended
	failure := p.explain(err)
	if failure != nil && temporary {
		failure.cause = fmt.Sprintf("the keys expire at %s, and there are %s",
			p.current.Expiration.UTC().Format(time.RFC3339), failure.cause)
	}
	p.stale.Store(failure)
	return p.current, nil
}

// explain returns the cause and remedy of an error of the source, or nil.
func (p *provider) explain(err error) *credentialsError {
	if err == nil {
		return nil
	}
	failure, explained := errors.AsType[*credentialsError](err)
	switch {
	case explained:
	case p.current.AccessKeyID != "":
		failure = &credentialsError{objectstore.ErrDenied, err.Error(), "put the keys back into that file"}
	default:
		failure = &credentialsError{objectstore.ErrDenied, err.Error(), noCredentials}
	}
	failure.cause = fmt.Sprintf("no credentials from %s: %s", p.origin, failure.cause)
	return failure
}

// RenewalError implements objectstore.Renewer.
func (s *s3Store) RenewalError() error {
	if failure := s.keys.stale.Load(); failure != nil {
		return fmt.Errorf("%s; %s", s.keys.printable(failure.cause), failure.remedy)
	}
	return nil
}

func (p *redactor) remember(secrets ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range secrets {
		if s != "" {
			p.secrets = append(slices.DeleteFunc(p.secrets, func(old string) bool { return old == s }), s)
		}
	}
	p.secrets = p.secrets[max(len(p.secrets)-8, 0):]
}

// printable returns text from outside without the secrets that a server may have echoed.
func (p *redactor) printable(text string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.secrets {
		text = strings.NewReplacer(s, "[hidden]", url.QueryEscape(s), "[hidden]").Replace(text)
	}
	return oneLine(text)
}
