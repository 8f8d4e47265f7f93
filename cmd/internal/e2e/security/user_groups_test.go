//go:build e2e

package security

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// groupsNode takes passwords and tokens. The group staff may use the topic "staff", and everyone but the group guests
// the topic "open".
type groupsNode struct {
	*authorizedNode
	signer jose.Signer
	audit  string
}

func startWithGroups(t *testing.T) groupsNode {
	key := jose.JSONWebKey{Key: pki.NewCA(t).Key, KeyID: "1"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	signer, err2 := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := startAuthorized(t, "listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=file://"+pki.File(t, keys), "sasl.oauthbearer.expected.issuer=idp",
		"sasl.oauthbearer.expected.audience=kafka", config.KeyGroupsClaim+"=realm_access.roles",
		"listener.name.sasl_plaintext.oauthbearer.connections.max.reauth.ms=1500",
		"delegation.token.secret.key=hush-key", "audit.log.file="+audit)
	for topic, principal := range map[string]string{"staff": "Group:staff", "open": "User:*"} {
		n.run("topic", "create", topic, "--partitions", "1")
		n.run("acl", "add", "--principal", principal, "--operation", "read,write", "--topic", topic)
	}
	n.run("acl", "add", "--principal", "Group:guests", "--operation", "all", "--topic", "open", "--deny")
	return groupsNode{n, signer, audit}
}

// token returns a token of the user ann. Without roles, it lacks the claim.
func (n groupsNode) token(roles ...string) string {
	now := time.Now()
	token, err := jwt.Signed(n.signer).Claims(struct {
		jwt.Claims
		Realm map[string][]string `json:"realm_access"`
	}{jwt.Claims{Issuer: "idp", Subject: "ann", Audience: []string{"kafka"}, IssuedAt: jwt.NewNumericDate(now),
		Expiry: jwt.NewNumericDate(now.Add(time.Hour))}, map[string][]string{"roles": roles}}).Serialize()
	if err != nil {
		n.t.Fatal(err)
	}
	return token
}

func (n groupsNode) client(token func() string) *kgo.Client {
	return e2e.Client(n.t, []string{n.sasl}, kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		return oauth.Auth{Token: token()}, nil
	})))
}

// topics returns those of the two topics that a client sees.
func (n groupsNode) topics(cl *kgo.Client) string {
	var names []string
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("open")}, {Topic: new("staff")}}}
	for _, topic := range askBroker[*kmsg.MetadataResponse](n.t, cl, req).Topics {
		if topic.ErrorCode == 0 {
			names = append(names, *topic.Topic)
		}
	}
	return strings.Join(names, " ")
}

// subjects returns those of the two topics whose subjects the registry lets a token look up.
func (n groupsNode) subjects(token string) string {
	var names []string
	for _, topic := range []string{"open", "staff"} {
		req, _ := http.NewRequest(http.MethodGet, "http://"+n.MetricsAddr()+"/registry/subjects/"+topic+"-value/versions", nil)
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			n.t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode == http.StatusNotFound {
			names = append(names, topic)
		}
	}
	return strings.Join(names, " ")
}

func TestGroupsFromTokens(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := startWithGroups(t)
	for token, want := range map[string]string{n.token("staff"): "open staff", n.token("staff", "guests"): "staff",
		n.token("other"): "open", n.token(): ""} {
		cl := n.client(func() string { return token })
		if got := []string{n.topics(cl), n.subjects(token), n.subjects(token)}; got[0] != want || got[1] != want || got[2] != want {
			t.Errorf("Kafka, HTTP and a cached HTTP login show %q, want %q", got, want)
		}
	}
	expectText(t, n.run("acl", "why", "Group:guests"), "User:ann", `DENY "Group:guests"`)

	var current atomic.Pointer[string]
	current.Store(new(n.token("staff", "guests")))
	cl, clients := n.client(func() string { return *current.Load() }), tokenClients{t, n.sasl}
	if got := n.topics(clients.with(clients.create(cl, "", "User", -1))); got != "" {
		t.Errorf("a guest's delegation token sees %q", got)
	}
	expectText(t, n.run("acl", "why", "User:ann"), `DENY "Group:guests"`, "a delegation token carries none")
	clients.eventually("the first token", "staff", func() string { return n.topics(cl) })
	current.Store(new(n.token("other")))
	clients.eventually("re-authentication", "open", func() string { return n.topics(cl) })
}

func TestStoredGroups(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := startWithGroups(t)
	n.run("user", "group", "add", "staff", "app", "ann")
	n.run("user", "create", "ann")
	expectText(t, n.run("user", "delete", "ann", "--yes"), `the groups ["staff"] list the name "ann"`)
	if got := n.topics(n.client(func() string { return n.token("other") })); got != "open staff" {
		t.Errorf("a stored member with a token sees %q", got)
	}
	me := e2e.MustRun(t, "", e2e.Binary(t), "user", "whoami", "--bootstrap-server", n.sasl,
		"--command-config", propertiesFile(t, appSettings...))
	expectText(t, me, "User:app", "Group:staff")

	// The consumer's next fetch waits at the node while the member is removed.
	cl := tokenClients{t, n.sasl}.as("app")
	cl.AddConsumeTopics("staff")
	produce := func(value string) {
		e2e.MustRun(t, value+"\n", e2e.Binary(t), "topic", "produce", "staff", "--bootstrap-server", n.Addr)
	}
	produce("before")
	if got := cl.PollFetches(e2e.Within(t)); got.NumRecords() != 1 {
		t.Fatal(got.Errors())
	}
	n.run("user", "group", "remove", "staff", "app")
	produce("after")
	if got := cl.PollFetches(e2e.Within(t)); got.NumRecords() > 0 || !errors.Is(got.Err(), kerr.TopicAuthorizationFailed) {
		t.Errorf("after the removal: %d records, %v", got.NumRecords(), got.Err())
	}

	out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "user", "group", "remove", "staff", "an", "ann", "--bootstrap-server", n.Addr)
	if listed := n.run("user", "group", "list", "-o", "json"); err == nil || !strings.Contains(listed, `"members":[]`) {
		t.Errorf("a mistyped name: %v, %s; then %s", err, out, listed)
	}
	tokenClients{t, n.sasl}.eventually("the audit log", "true", func() string {
		log, _ := os.ReadFile(n.audit)
		return fmt.Sprint(strings.Contains(string(log), `"name":"Group:staff","detail":"add=[] remove=[\"app\"]"`))
	})
}
