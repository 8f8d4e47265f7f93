package credentials

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/oiweiwei/gokrb5.fork/v9/client"
	krbconfig "github.com/oiweiwei/gokrb5.fork/v9/config"
	ccache "github.com/oiweiwei/gokrb5.fork/v9/credentials"
	"github.com/oiweiwei/gokrb5.fork/v9/gssapi"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/keyusage"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"
	"github.com/oiweiwei/gokrb5.fork/v9/spnego"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
	ksasl "github.com/twmb/franz-go/pkg/sasl"

	"chronik/protocol/sasl"
	"chronik/protocol/textfile"
)

// tokenGrant says where OAuth tokens come from: a file, or else an endpoint.
type tokenGrant struct {
	file, endpoint string
	sasl.TokenRequest
}

func grantOf(p map[string]string) tokenGrant {
	const prefix = "sasl.oauthbearer."
	endpoint := p[prefix+"token.endpoint.url"]
	if file, ok := strings.CutPrefix(endpoint, "file:"); ok || p[tokenFileKey] != "" {
		return tokenGrant{file: cmp.Or(p[tokenFileKey], file)}
	}
	return tokenGrant{endpoint: endpoint, TokenRequest: sasl.TokenRequest{
		ID:        cmp.Or(p[prefix+"client.credentials.client.id"], p[prefix+"client.id"], p[jaasPrefix+"clientId"]),
		Secret:    cmp.Or(p[prefix+"client.credentials.client.secret"], p[prefix+"client.secret"], p[jaasPrefix+"clientSecret"]),
		Scope:     cmp.Or(p[prefix+"scope"], p[jaasPrefix+"scope"]),
		URLEncode: strings.EqualFold(strings.TrimSpace(p[prefix+"header.urlencode"]), "true"),
	}}
}

// tokenSource returns the function that gets an OAuth token for each login: from a file, or from a provider with the
// client credentials grant.
func tokenSource(p map[string]string) (func(context.Context) (string, error), error) {
	g := grantOf(p)
	if g.file != "" {
		return func(context.Context) (string, error) { return ReadPassword(g.file) }, nil
	}
	if g.endpoint == "" || g.ID == "" {
		return nil, errors.New("OAUTHBEARER needs --sasl-token-file, or a token endpoint and a client id in --command-config")
	}
	var accepted atomic.Pointer[sasl.TokenRequest]
	return func(ctx context.Context) (string, error) {
		attempts := []sasl.TokenRequest{*cmp.Or(accepted.Load(), &g.TokenRequest)}
		if other, ok := attempts[0].Fallback(); ok {
			attempts = append(attempts, other)
		}
		var refused error
		for _, r := range attempts {
			status, body, err := requestToken(ctx, g.endpoint, r)
			if err != nil {
				return "", err
			}
			grant, err := sasl.ParseGrant(status, body)
			if err == nil {
				accepted.Store(&r)
				return grant.Token, nil
			}
			refused = cmp.Or(refused, err)
		}
		return "", refused
	}, nil
}

func requestToken(ctx context.Context, endpoint string, r sasl.TokenRequest) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, bytes.NewReader(r.Body()))
	if err != nil {
		return 0, nil, err
	}
	r.SetHeaders(req)
	resp, err := (&http.Client{Timeout: loginTimeout}).Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err = io.ReadAll(io.LimitReader(resp.Body, sasl.MaxTokenResponse))
	return resp.StatusCode, body, err
}

// kerberos is the client's side of GSSAPI.
type kerberos struct {
	client  *client.Client
	service string
}

// newKerberos uses the keytab that the properties name, or else the ticket cache of kinit.
func newKerberos(p map[string]string) (*kerberos, error) {
	text, err := os.ReadFile(cmp.Or(os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"))
	if err != nil {
		return nil, fmt.Errorf("cannot read the Kerberos configuration: %w", err)
	}
	settings, err := krbconfig.NewFromString(strings.Join(textfile.Lines(text), "\n"))
	if _, minor := errors.AsType[krbconfig.UnsupportedDirective](err); err != nil && !minor {
		return nil, err
	}
	k := &kerberos{service: cmp.Or(p["sasl.kerberos.service.name"], p[jaasPrefix+"serviceName"], "kafka")}
	if file := cmp.Or(p[jaasPrefix+"keyTab"], p["sasl.kerberos.keytab"]); file != "" {
		keys, err := keytab.Load(file)
		if err != nil { // not wrapped, because it may quote the keytab's secrets
			return nil, fmt.Errorf("cannot read the keytab %s", file)
		}
		name, realm, _ := strings.Cut(cmp.Or(p[jaasPrefix+"principal"], p["sasl.kerberos.principal"]), "@")
		k.client = client.NewWithKeytab(name, cmp.Or(realm, settings.LibDefaults.DefaultRealm), keys, settings,
			client.DisablePAFXFAST(true))
		k.client.Credentials.WithEncryptionKey(newestKeys(keys, name+"@"+k.client.Credentials.Domain())...)
		return k, k.client.Login()
	}
	file := strings.TrimPrefix(cmp.Or(os.Getenv("KRB5CCNAME"), fmt.Sprint("/tmp/krb5cc_", os.Getuid())), "FILE:")
	cache, err := ccache.LoadCCache(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the ticket cache %s; run kinit, or name a keytab in --command-config", file)
	}
	k.client, err = client.NewFromCCache(cache, settings, client.DisablePAFXFAST(true))
	return k, err
}

// newestKeys returns a principal's keys, the highest version first. Like Java, a login does not insist on the version
// that the KDC names.
func newestKeys(file *keytab.Keytab, principal string) (keys []types.EncryptionKey) {
	slices.SortStableFunc(file.Entries, func(a, b keytab.Entry) int { return cmp.Compare(b.KVNO, a.KVNO) })
	for _, e := range file.Entries {
		if e.Principal.String() == principal {
			keys = append(keys, e.Key)
		}
	}
	return keys
}

func (*kerberos) Name() string { return sasl.GSSAPI }

func (k *kerberos) Authenticate(_ context.Context, addr string) (ksasl.Session, []byte, error) {
	host, _, _ := net.SplitHostPort(addr)
	ticket, key, err := k.client.GetServiceTicket(k.service + "/" + host)
	if err != nil {
		return nil, nil, err
	}
	token, err := spnego.NewKRB5TokenAPREQ(k.client, ticket, key, []int{gssapi.ContextFlagInteg}, nil)
	if err != nil {
		return nil, nil, err
	}
	message, err := token.Marshal()
	return kerberosSession{key}, message, err
}

type kerberosSession struct{ key types.EncryptionKey }

// Challenge verifies the broker's offer, which proves that it has read the ticket, and chooses no security layer.
func (s kerberosSession) Challenge(message []byte) (done bool, reply []byte, err error) {
	var offer gssapi.WrapToken
	if err := offer.Unmarshal(message, true); err != nil {
		return false, nil, err
	}
	if ok, _ := offer.Verify(s.key, keyusage.GSSAPI_ACCEPTOR_SEAL); !ok {
		return false, nil, errors.New("the broker's GSSAPI message has a wrong checksum")
	}
	choice, err := gssapi.NewInitiatorWrapToken([]byte{1, 0, 0, 0}, s.key)
	if err != nil {
		return false, nil, err
	}
	reply, err = choice.Marshal()
	return true, reply, err
}
