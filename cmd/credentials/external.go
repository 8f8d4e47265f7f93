package credentials

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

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
)

// tokenGrant says where OAuth tokens come from: a file, or else an endpoint.
type tokenGrant struct{ file, endpoint, id, secret, scope string }

func grantOf(p map[string]string) tokenGrant {
	const prefix = "sasl.oauthbearer."
	endpoint := p[prefix+"token.endpoint.url"]
	if file, ok := strings.CutPrefix(endpoint, "file:"); ok || p[tokenFileKey] != "" {
		return tokenGrant{file: cmp.Or(p[tokenFileKey], file)}
	}
	return tokenGrant{endpoint: endpoint, scope: cmp.Or(p[prefix+"scope"], p[jaasPrefix+"scope"]),
		id: cmp.Or(p[prefix+"client.credentials.client.id"], p[prefix+"client.id"], p[jaasPrefix+"clientId"]),
		secret: cmp.Or(p[prefix+"client.credentials.client.secret"], p[prefix+"client.secret"],
			p[jaasPrefix+"clientSecret"])}
}

// tokenSource returns the function that gets an OAuth token for each login: from a file, or from a provider with the
// client credentials grant.
func tokenSource(p map[string]string) (func(context.Context) (string, error), error) {
	g := grantOf(p)
	if g.file != "" {
		return func(context.Context) (string, error) { return ReadPassword(g.file) }, nil
	}
	if g.endpoint == "" || g.id == "" {
		return nil, errors.New("OAUTHBEARER needs --sasl-token-file, or a token endpoint and a client id in --command-config")
	}
	form := url.Values{"grant_type": {"client_credentials"}}
	if g.scope != "" {
		form.Set("scope", g.scope)
	}
	return func(ctx context.Context) (string, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, g.endpoint, strings.NewReader(form.Encode()))
		if err != nil {
			return "", err
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.SetBasicAuth(url.QueryEscape(g.id), url.QueryEscape(g.secret))
		return requestToken(req)
	}, nil
}

func requestToken(req *http.Request) (string, error) {
	resp, err := (&http.Client{Timeout: loginTimeout}).Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	var body struct {
		Token string `json:"access_token"`
		Error string `json:"error"`
	}
	if json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&body) != nil || body.Token == "" {
		return "", fmt.Errorf("the token endpoint returned no token: status %d, error %q", resp.StatusCode, body.Error)
	}
	return body.Token, nil
}

// kerberos is the client's side of GSSAPI.
type kerberos struct {
	client  *client.Client
	service string
}

// newKerberos uses the keytab that the properties name, or else the ticket cache of kinit.
func newKerberos(p map[string]string) (*kerberos, error) {
	settings, err := krbconfig.Load(cmp.Or(os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"))
	if _, minor := errors.AsType[krbconfig.UnsupportedDirective](err); err != nil && !minor {
		return nil, err
	}
	k := &kerberos{service: cmp.Or(p["sasl.kerberos.service.name"], p[jaasPrefix+"serviceName"], "kafka")}
	if file := cmp.Or(p[jaasPrefix+"keyTab"], p["sasl.kerberos.keytab"]); file != "" {
		keys, err := keytab.Load(file)
		if err != nil { // it may quote the file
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
