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
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"chronik/actors/objectstore"
	"chronik/protocol/textfile"
)

const (
	// credentialsTimeout bounds a request for temporary credentials.
	credentialsTimeout = 5 * time.Second
	// rereadEvery is how long keys from a file are used before it is read again.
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
	expired  func() bool

	mu      sync.Mutex
	secrets []string // the most recent ones
}

func newProvider(o Options, region string, transport *http.Transport) (*provider, error) {
	p, env := &provider{}, o.Getenv
	file := env("AWS_SHARED_CREDENTIALS_FILE")
	named := file != "" || env("AWS_PROFILE") != ""
	if file == "" && env("HOME") != "" {
		file = filepath.Join(env("HOME"), ".aws", "credentials")
	}
	_, fileErr := os.Stat(file)
	switch {
	case env("AWS_ACCESS_KEY_ID") != "" || env("AWS_SECRET_ACCESS_KEY") != "":
		p.origin, p.expired = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", func() bool { return false }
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
		role := &credentials.IAM{Client: credentialsClient(direct)}
		p.origin, p.retrieve, p.expired = "the instance role", retrieverOf(role), role.IsExpired
	default:
		p.useFile(file, cmp.Or(env("AWS_PROFILE"), "default"))
	}
	return p, nil
}

func credentialsClient(transport *http.Transport) *http.Client {
	return &http.Client{Transport: transport, Timeout: credentialsTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func retrieverOf(source credentials.Provider) func() (credentials.Value, error) {
	return func() (credentials.Value, error) {
		v, err := source.RetrieveWithCredContext(nil)
		if err != nil {
			return v, err
		}
		return keys(v.AccessKeyID, v.SecretAccessKey, v.SessionToken)
	}
}

// keys trims the newline that a secret from a file often has.
func keys(id, secret, token string) (credentials.Value, error) {
	v := credentials.Value{AccessKeyID: strings.TrimSpace(id), SecretAccessKey: strings.TrimSpace(secret),
		SessionToken: strings.TrimSpace(token), SignerType: credentials.SignatureV4}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, errors.New("the access key id or the secret access key is missing")
	}
	return v, nil
}

func (p *provider) useWebIdentity(endpoint *url.URL, file, role string, transport *http.Transport) {
	source := &credentials.STSWebIdentity{Client: credentialsClient(transport), STSEndpoint: endpoint.String(),
		RoleARN: role, GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
			text, err := os.ReadFile(file)
			token := strings.TrimSpace(string(textfile.Decode(text)))
			p.remember(token)
			return &credentials.WebIdentityToken{Token: token}, err
		}}
	p.origin = "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN"
	p.retrieve, p.expired = retrieverOf(source), source.IsExpired
}

// useFile reads only keys. The library's reader would also run programs and contact single sign-on services.
func (p *provider) useFile(name, profile string) {
	var read time.Time
	p.origin = fmt.Sprintf("profile %q of %s", profile, cmp.Or(name, "~/.aws/credentials"))
	p.expired = func() bool { return time.Since(read) > rereadEvery }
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
		v, err := keys(s.Key("aws_access_key_id").Value(), s.Key("aws_secret_access_key").Value(),
			s.Key("aws_session_token").Value())
		if err == nil {
			read = time.Now()
		}
		return v, err
	}
}

func (p *provider) IsExpired() bool { return p.expired() }

func (p *provider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

func (p *provider) Retrieve() (credentials.Value, error) {
	v, err := p.retrieve()
	p.remember(v.SecretAccessKey, v.SessionToken)
	if err == nil {
		return v, nil
	}
	failure := &credentialsError{objectstore.ErrDenied, fmt.Sprintf("no credentials from %s: %v", p.origin, err),
		noCredentials}
	if network := (*url.Error)(nil); errors.As(err, &network) {
		failure.kind, failure.remedy = objectstore.ErrUnavailable, "check that this machine can reach that service"
	}
	return credentials.Value{}, failure
}

func (p *provider) remember(secrets ...string) {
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
func (p *provider) printable(text string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.secrets {
		text = strings.NewReplacer(s, "[hidden]", url.QueryEscape(s), "[hidden]").Replace(text)
	}
	return oneLine(text)
}
