package inprocess

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/netio"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/sasl"
)

// connectAsLink makes one request with the client of cluster links.
func connectAsLink(source cluster.LinkSource) error {
	return withLinkClient(source, func(c *kafkaclient.Client, done func(error)) {
		c.Metadata(nil, func(_ *kmsg.MetadataResponse, err error) { done(err) })
	})
}

func withLinkClient(source cluster.LinkSource, request func(*kafkaclient.Client, func(error))) error {
	log := slog.New(slog.DiscardHandler)
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return log }))
	defer system.Shutdown()
	result, memory := make(chan error, 1), netio.Network{}.NewFrameMemory(1<<10)
	system.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *actor.Started:
			c := kafkaclient.New(ctx, netio.NewEnv(log, nil), kafkaclient.Options{Source: source, Memory: memory})
			request(c, func(err error) {
				c.Close()
				result <- err
			})
		case *kafkaclient.Event:
			m.Run()
		}
	}))
	return <-result
}

// startTokenServer grants tokens for the secret "hush", and returns its key set.
func startTokenServer(t *testing.T) (*httptest.Server, []byte) {
	key := pki.NewCA(t).Key
	keys, err1 := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	signer, err2 := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	token, err3 := jwt.Signed(signer).Claims(jwt.Claims{Issuer: "idp", Subject: "link", Audience: jwt.Audience{"kafka"},
		IssuedAt: jwt.NewNumericDate(time.Now()), Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize()
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, secret, _ := r.BasicAuth(); secret != "hush" || r.FormValue("grant_type") != "client_credentials" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, token)
	}))
	t.Cleanup(server.Close)
	return server, keys
}

func TestLinkClientNamesWhatIsWrong(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	idp, keys := startTokenServer(t)
	s := startSecured(t, 1, map[string]string{"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url": "file:" + pki.File(t, keys),
		"sasl.oauthbearer.expected.issuer":   "idp", "sasl.oauthbearer.expected.audience": "kafka"})
	s.alterUser("ann", sasl.SHA512, "hush")
	idpCA := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: idp.Certificate().Raw})
	trust, app := &cluster.LinkTLS{CAs: string(s.ca.CertificatePEM()) + string(idpCA)}, s.ca.Issue("app-link")
	login := func(mechanism, user string, password cluster.Secret) *cluster.LinkSASL {
		return &cluster.LinkSASL{Mechanism: mechanism, User: user, Password: password, TokenURL: idp.URL}
	}
	for i, c := range []struct {
		addr string
		tls  *cluster.LinkTLS
		sasl *cluster.LinkSASL
		want string
	}{
		{s.ssl, &cluster.LinkTLS{CAs: trust.CAs, Certificate: string(app.CertificatePEM()), Key: cluster.Secret(app.KeyPEM())}, nil, "<nil>"},
		{s.saslPlain, nil, login(sasl.Plain, "a", "hush-a"), "<nil>"},
		{s.saslS, trust, login(sasl.ScramSHA512, "ann", "hush"), "<nil>"},
		{s.saslS, trust, login(sasl.OAuthBearer, "id", "hush"), "<nil>"},
		{s.saslS, trust, login(sasl.OAuthBearer, "id", "hush-wrong"), "HTTP status 401"},
		{s.saslS, trust, &cluster.LinkSASL{Mechanism: sasl.OAuthBearer, Password: "hush"}, "rejected the token"},
		{s.saslS, trust, login(sasl.ScramSHA512, "ann", "hush-wrong"), "check the user name and password"},
		{s.saslS, trust, login(sasl.ScramSHA256, "ann", "hush"), "set sasl.mechanism"},
		{s.saslS, trust, login(sasl.GSSAPI, "ann", "hush"), "unsupported SASL mechanism"},
		{s.saslS, trust, nil, "requires a SASL login"},
		{s.saslS, &cluster.LinkTLS{CAs: string(idpCA)}, nil, "unknown authority"},
		{s.saslS, &cluster.LinkTLS{CAs: string(idpCA), AnyHost: true}, nil, "unknown authority"},
		{s.ssl, trust, nil, "client certificate"},
		{s.ssl, nil, nil, "requires TLS"},
		{s.Addrs()[0], trust, nil, "check security.protocol"},
		{s.Addrs()[0], nil, login(sasl.Plain, "a", "hush-a"), "does not use SASL"},
		{"localhost", nil, nil, "use HOST:PORT"},
	} {
		got := fmt.Sprint(connectAsLink(cluster.LinkSource{Servers: []string{c.addr}, TLS: c.tls, SASL: c.sasl}))
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("case %d: %s; want %s", i, got, c.want)
		}
	}
}

func TestHashesNeedAnExplicitRightAndTLS(t *testing.T) {
	t.Parallel()
	for _, authorizer := range []string{"", config.StandardAuthorizer} {
		s := startSecured(t, 1, map[string]string{"super.users": "User:root", "authorizer.class.name": authorizer,
			"allow.everyone.if.no.acl.found": "true"})
		s.alterUser("root", sasl.SHA256, "hush")
		s.alterUser("ann", sasl.SHA256, "hush")
		expect := func(addr, user, want string) {
			source := cluster.LinkSource{Servers: []string{addr}}
			if user != "" {
				source.SASL = &cluster.LinkSASL{Mechanism: sasl.ScramSHA256, User: user, Password: "hush"}
			}
			if addr == s.saslS {
				source.TLS = &cluster.LinkTLS{CAs: string(s.ca.CertificatePEM())}
			}
			err := withLinkClient(source, func(c *kafkaclient.Client, done func(error)) {
				kafkaclient.Call(c, kafkaclient.Any, admincall.ExportUsers, extension.None{},
					func(_ admincall.UsersExport, err error) { done(err) })
			})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("authorizer %q, user %q: %v; want %s", authorizer, user, err, want)
			}
		}
		expect(s.Addrs()[0], "", "explicit right")
		expect(s.saslS, "ann", "explicit right")
		expect(s.saslPlain, "root", "needs TLS")
		expect(s.saslS, "root", "<nil>")
		if authorizer != "" {
			askSeed[*kmsg.CreateACLsResponse](t, clientOf(t, s.Addrs()[0]), &kmsg.CreateACLsRequest{
				Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster",
					ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:ann", Host: "127.0.0.1",
					Operation: kmsg.ACLOperationAlter, PermissionType: kmsg.ACLPermissionTypeAllow}}})
			expect(s.saslS, "ann", "<nil>")
		}
	}
}

// The responses exceed the client's memory many times over, so each must give its share back.
func TestLinkClientReturnsMemory(t *testing.T) {
	t.Parallel()
	source := cluster.LinkSource{Servers: startSecured(t, 1, nil).Addrs()}
	var topics []string
	for i := range 200 {
		topics = append(topics, fmt.Sprintf("%0200d", i))
	}
	err := withLinkClient(source, func(c *kafkaclient.Client, done func(error)) {
		left := 5
		for range left {
			c.Metadata(topics, func(_ *kmsg.MetadataResponse, err error) {
				left--
				if err != nil || left == 0 {
					done(err)
				}
			})
		}
	})
	if err != nil {
		t.Error(err)
	}
}
