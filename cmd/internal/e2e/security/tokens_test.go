//go:build e2e

package security

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

var tokenConfigs = []string{"delegation.token.secret.key=hush-key", "delegation.token.max.lifetime.ms=7200000",
	"delegation.token.expiry.time.ms=3600000"}

type newToken = kmsg.CreateDelegationTokenResponse

// tokenClients has a broker's users app, renewer and other, and a super user.
type tokenClients struct {
	t    *testing.T
	addr string
}

func (c tokenClients) as(user string) *kgo.Client {
	return e2e.Client(c.t, []string{c.addr}, kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()))
}

func (c tokenClients) with(token *newToken) *kgo.Client {
	return e2e.Client(c.t, []string{c.addr}, kgo.SASL(scram.Auth{User: token.TokenID, IsToken: true,
		Pass: base64.StdEncoding.EncodeToString(token.HMAC)}.AsSha256Mechanism()))
}

func askBroker[R kmsg.Response](t *testing.T, cl *kgo.Client, req kmsg.Request) R {
	t.Helper()
	resp, err := cl.SeedBrokers()[0].Request(e2e.Within(t), req)
	if err != nil {
		t.Fatal(err)
	}
	return resp.(R)
}

func (c tokenClients) create(cl *kgo.Client, owner, renewerType string, lifetime int64) *newToken {
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: lifetime,
		Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: renewerType, PrincipalName: "renewer"}}}
	if owner != "" {
		req.OwnerPrincipalType, req.OwnerPrincipalName = kmsg.StringPtr("User"), &owner
	}
	return askBroker[*newToken](c.t, cl, req)
}

// eventually waits for a value: Apache Kafka answers a change before the broker has applied it.
func (c tokenClients) eventually(what, want string, get func() string) {
	c.t.Helper()
	e2e.Eventually(c.t, time.Minute, what, func() error {
		if got := get(); got != want {
			return fmt.Errorf("%s, want %s", got, want)
		}
		return nil
	})
}

func (c tokenClients) sees(user, want string) {
	c.t.Helper()
	cl := c.as(user)
	c.eventually("the tokens of "+user, want, func() string {
		var owners []string
		for _, x := range askBroker[*kmsg.DescribeDelegationTokenResponse](c.t, cl,
			&kmsg.DescribeDelegationTokenRequest{}).TokenDetails {
			owners = append(owners, x.PrincipalName+"/"+x.TokenRequesterPrincipalName)
		}
		slices.Sort(owners)
		return fmt.Sprint(owners)
	})
}

// login returns the error code for topic "mine", which only User:app may describe, or "refused".
func (c tokenClients) login(token *newToken) string {
	cl := c.with(token)
	defer cl.Close()
	resp, err := cl.SeedBrokers()[0].Request(e2e.Within(c.t),
		&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("mine")}}})
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "refused"
	case err != nil:
		return err.Error()
	}
	return fmt.Sprint(resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode)
}

func (c tokenClients) grant(user string, resource kmsg.ACLResourceType, name string, op kmsg.ACLOperation,
	via *kgo.Client,
) {
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: resource, ResourceName: name,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:" + user, Host: "*", Operation: op,
		PermissionType: kmsg.ACLPermissionTypeAllow}}}
	if code := askBroker[*kmsg.CreateACLsResponse](c.t, via, req).Results[0].ErrorCode; code != 0 {
		c.t.Fatal(kerr.ErrorForCode(code))
	}
}

// checkTokens has what Chronik and Apache Kafka must both do.
func checkTokens(t *testing.T, super *kgo.Client, addr string) {
	c := tokenClients{t: t, addr: addr}
	app := c.as("app")
	renewer := c.as("renewer")
	other := c.as("other")
	expect := func(what string, got, want int64) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	renew := func(cl *kgo.Client, mac []byte) *kmsg.RenewDelegationTokenResponse {
		return askBroker[*kmsg.RenewDelegationTokenResponse](t, cl, &kmsg.RenewDelegationTokenRequest{HMAC: mac,
			RenewTimeMillis: 1 << 40})
	}
	expire := func(cl *kgo.Client, mac []byte, period int64) int64 {
		return int64(askBroker[*kmsg.ExpireDelegationTokenResponse](t, cl, &kmsg.ExpireDelegationTokenRequest{HMAC: mac,
			ExpiryPeriodMillis: period}).ErrorCode)
	}
	c.grant("app", kmsg.ACLResourceTypeTopic, "mine", kmsg.ACLOperationDescribe, super)
	token := c.create(app, "", "User", -1)
	expect("create", int64(token.ErrorCode), 0)
	expect("validity", token.ExpiryTimestamp-token.IssueTimestamp, 3600000)
	expect("lifetime", token.MaxTimestamp-token.IssueTimestamp, 7200000)
	c.eventually("a login as the owner", "3", func() string { return c.login(token) })
	c.eventually("a wrong password", "refused",
		func() string { return c.login(&newToken{TokenID: token.TokenID, HMAC: []byte{1}}) })
	expect("a token by a token", int64(c.create(c.with(token), "", "User", -1).ErrorCode), 64)
	expect("a renewal by a token", int64(renew(c.with(token), token.HMAC).ErrorCode), 64)
	expect("a renewer that is no user", int64(c.create(app, "", "Group", -1).ErrorCode), 67)
	expect("a token for another", int64(c.create(other, "app", "User", -1).ErrorCode), 65)
	c.sees("app", "[app/app]")
	c.sees("renewer", "[app/app]")
	c.sees("other", "[]")
	c.grant("other", kmsg.ACLResourceTypeDelegationToken, token.TokenID, kmsg.ACLOperationDescribe, super)
	c.sees("other", "[app/app]")

	c.grant("other", kmsg.ACLResourceTypeUser, "User:app", kmsg.ACLOperationCreateTokens, super)
	var short *newToken
	c.eventually("a token for another", "0", func() string {
		short = c.create(other, "app", "User", 600000)
		return fmt.Sprint(short.ErrorCode)
	})
	c.sees("app", "[app/app app/other]")
	expect("a renewal up to the lifetime", renew(renewer, short.HMAC).ExpiryTimestamp-short.IssueTimestamp, 600000)
	expect("a renewal by a stranger", int64(renew(other, token.HMAC).ErrorCode), 63)
	expect("an expiry by a stranger", expire(other, token.HMAC, -1), 63)
	expect("an unknown token", int64(renew(app, []byte{1}).ErrorCode), 62)
	expect("an expiry", expire(app, short.HMAC, 0), 0)
	c.eventually("an expired token", "66", func() string {
		return fmt.Sprint(expire(app, short.HMAC, 0))
	})
	expect("a removal", expire(renewer, token.HMAC, -1), 0)
	c.eventually("a removed token", "refused", func() string { return c.login(token) })
}

func TestDelegationTokens(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := startAuthorized(t, append(tokenConfigs, "file-metadata=true", "audit.log.file=audit.log")...)
	super := e2e.Client(t, []string{n.Addr})
	checkTokens(t, super, n.sasl)

	// Beyond Apache Kafka: tokens end with their expiry or their owner, and so do their connections.
	c := tokenClients{t: t, addr: n.sasl}
	expired, orphan := c.create(c.as("app"), "", "User", 1), c.create(c.as("app"), "", "User", -1)
	c.eventually("an expired token", "refused", func() string { return c.login(expired) })
	n.Kill()
	n.Restart(t)
	c.eventually("a login after a restart", "3", func() string { return c.login(orphan) })
	for _, name := range []string{"metadata.json", "audit.log"} {
		b, err := os.ReadFile(filepath.Join(n.Dir, name))
		if text := string(b); err != nil || !strings.Contains(text, orphan.TokenID) || strings.Contains(text, "Digest") ||
			strings.Contains(text, "hush") || strings.Contains(text, base64.StdEncoding.EncodeToString(orphan.HMAC)) {
			t.Errorf("%s: %v\n%s", name, err, b)
		}
	}
	c.grant("app", kmsg.ACLResourceTypeTopic, "mine", kmsg.ACLOperationAll, e2e.Client(t, []string{n.Addr}))
	holder := c.with(orphan)
	if _, err := kadm.NewClient(holder).CreateTopic(e2e.Within(t), 1, 1, nil, "mine"); err != nil {
		t.Fatal(err)
	}
	n.run("user", "create", "app")
	n.run("user", "delete", "app")
	if _, err := holder.SeedBrokers()[0].Request(e2e.Within(t), &kmsg.MetadataRequest{}); err == nil {
		t.Error("the token of a deleted user is still served")
	}
}

// TestDelegationTokensOfKafka is the control for TestDelegationTokens.
func TestDelegationTokensOfKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	ports := e2e.FreePorts(t, 3)
	listeners := fmt.Sprintf("PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d,SASL_PLAINTEXT://localhost:%d",
		ports[0], ports[1], ports[2])
	const modules = "sasl.jaas.config=org.apache.kafka.common.security."
	k := e2e.NewKafka(t, "512m", ports[0], ports[1], []string{"--standalone"}, append(tokenConfigs,
		"listeners="+listeners, "advertised.listeners="+listeners, "auto.create.topics.enable=false",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"listener.name.sasl_plaintext.plain."+modules+"plain."+plainUsers,
		"listener.name.sasl_plaintext.scram-sha-256."+modules+"scram.ScramLoginModule required;")...)
	k.Launch(t)
	k.Await(t)
	checkTokens(t, e2e.Client(t, []string{k.Addr}), fmt.Sprint("localhost:", ports[2]))
}

// TestJavaDelegationTokens: Kafka's tool creates a token, and a Java client logs in with it.
func TestJavaDelegationTokens(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := startAuthorized(t, tokenConfigs...)
	n.run("acl", "add", "--principal", "User:app", "--operation", "create", "--topic", "mine")
	java := func(settings []string, tool string, args ...string) string {
		out, err := e2e.Java(t, time.Minute, "", tool, append(args, "--bootstrap-server", n.sasl, "--command-config",
			e2e.ConfigFile(t, settings...))...)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return out
	}
	out := java(appSettings, "kafka-delegation-tokens", "--create", "--max-life-time-period", "-1")
	token := regexp.MustCompile(`(\S{22})\s+(\S{86}==)\s+User:app`).FindStringSubmatch(out)
	if token == nil {
		t.Fatal(out)
	}
	login := []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256",
		fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q `+
			`password=%q tokenauth="true";`, token[1], token[2])}
	expectText(t, java(login, "kafka-topics", "--create", "--topic", "mine"), "Created")

	// The command line logs in with the same file, and does not prune the token's owner.
	n.run("acl", "add", "--principal", "User:app", "--operation", "all", "--cluster")
	e2e.CommandLine{T: t, Addrs: []string{n.Addr}}.Pipe(fmt.Sprintf("users: [{name: app, password_file: %q}]", e2e.ConfigFile(t, "pw")), "apply -f - --yes")
	r := e2e.CommandLine{T: t, Addrs: []string{n.sasl}}.Try("users: []\n...", "apply -f - --prune --yes -F", e2e.ConfigFile(t, login...))
	expectText(t, r.Stdout+r.Stderr, `keeping user "app", which the file lacks: you are logged in as that user`)
}
