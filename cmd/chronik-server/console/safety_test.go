//go:build e2e

package console

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/pki"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// example returns a request for a route.
func (rt route) example() string {
	return rt.method + " " + regexp.MustCompile(`{\w+}`).ReplaceAllString(rt.path, "0")
}

func TestOtherSitesAreRefused(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{ConsoleHosts: []string{"kafka.example"}})
	for host, status := range map[string]int{"localhost": 200, "[::1]:9093": 200, "192.0.2.1:80": 200,
		"Kafka.example.:9093": 200, "other.example:9093": 403, "localhost.other.example": 403, "": 403,
		"other:9093": 403, "other.": 403} {
		r.host = host
		r.expect(status, "GET /session", "")
		r.expect(status, "GET //", "")
	}
	r.host = "localhost:9093"
	for _, h := range [][2]string{{"Origin", "http://other.example"}, {"Origin", "http://localhost:8080"},
		{"Origin", "null"}, {"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}} {
		r.header = http.Header{h[0]: {h[1]}}
		for _, rt := range routes {
			r.expect(403, rt.example(), "{}")
		}
		r.expect(200, "GET //", "")
	}
	r.header = http.Header{"Content-Type": {"text/plain"}}
	r.expect(415, "POST /topics", `{"name":"t"}`)
	r.header = http.Header{"Origin": {"http://localhost:9093"}, "Sec-Fetch-Site": {"same-origin"}}
	r.expect(400, "POST /topics", `{"name":"`+strings.Repeat("x", maxBody)+`"}`)
	for _, request := range []string{"GET //", "GET //assets/app.js", "GET /openapi.json", "GET /absent"} {
		equal(t, request, r.send(request, "").Header().Get("Content-Security-Policy"), securityPolicy)
	}
	if r.console.clients.open[credential{}].users != 1 {
		t.Fatal("a finished request still holds the client")
	}
}

func TestProxyWithoutLoginNeedsTheReferer(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{ConsoleURL: "http://ops.example/"})
	r.host = "upstream"
	r.expect(200, "GET //", "")
	for referer, status := range map[string]int{"http://ops.example/": 200, "http://ops.example": 200, "": 403,
		"http://other.example/": 403, "http://ops.example.other.example/": 403, "http://ops.example:81/": 403} {
		r.header.Set("Referer", referer)
		for _, r.host = range []string{"127.0.0.1:9093", "ops.example:9093", "upstream"} {
			r.expect(status, "GET /topics", "")
		}
	}
	r.host, r.header = "127.0.0.1:9093", http.Header{"Referer": {"http://127.0.0.1:9093/"}}
	r.expect(200, "GET /topics", "")
	r.host, r.header = "upstream", http.Header{"Referer": {"http://upstream/"}}
	r.expect(403, "GET /topics", "")
	r.console.public, r.header = publicAddress{}, http.Header{}
	r.says(403, "GET /topics", "", "--console-url")
	r.host = "127.0.0.1:9093"
	r.expect(200, "GET /topics", "")
	r.header = http.Header{"Accept-Language": {"en"}, "Connection": {"close"}}
	r.says(403, "GET /topics", "", "--console-url")
	r.header.Set("Referer", "http://127.0.0.1/")
	r.expect(200, "GET /topics", "")
}

func TestModes(t *testing.T) {
	t.Parallel()
	readOnly, off := start(t, config.Settings{Console: config.ConsoleReadOnly}),
		start(t, config.Settings{Console: config.ConsoleOff})
	for _, rt := range routes {
		off.expect(404, rt.example(), "{}")
		if rt.method != http.MethodGet && !strings.HasPrefix(rt.path, "/session") {
			readOnly.expect(403, rt.example(), "{}")
		}
	}
	off.expect(404, "GET //", "")
	equal(t, "inspector", off.console.Node.Inspector.Load(), nil)
	readOnly.expect(200, "GET /topics", "")
}

func (r *rig) logIn(user string) {
	r.t.Helper()
	out := fetch[loginResult](r, "POST /session", fmt.Sprintf(`{"user":%q,"password":"%s-password"}`, user, user))
	r.header.Set("Authorization", "Bearer "+out.Token)
}

func TestUsersHaveOnlyTheirOwnRights(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: map[string]string{
		"listeners": "SASL_SSL://:1", "sasl.enabled.mechanisms": "SCRAM-SHA-512,PLAIN",
		"ssl.keystore.location":                         pki.File(t, pki.NewCA(t).Issue("node").PEM()),
		"listener.name.sasl_ssl.plain.sasl.jaas.config": `PlainLoginModule required user_admin="admin-password";`,
		"authorizer.class.name":                         "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                   "User:admin", "connection.failed.authentication.delay.ms": "1",
		"offsets.topic.num.partitions": "1"}})
	for _, token := range []string{"", "Bearer guess"} {
		r.header.Set("Authorization", token)
		for _, rt := range routes {
			if !strings.HasPrefix(rt.path, "/session") {
				r.expect(401, rt.example(), "{}")
			}
		}
	}
	r.expect(401, "POST /session", `{"user":"admin","password":"wrong"}`)
	r.expect(401, "POST /session", `{"user":"","password":""}`)
	r.expect(400, "POST /session", `{"user":"`+strings.Repeat("x", maxLoginBody)+`"}`)
	r.logIn("admin")
	for _, topic := range []string{"open", "listed", "secret"} {
		r.expect(200, "POST /topics", `{"name":"`+topic+`"}`)
		r.expect(200, "POST /topics/"+topic+"/records", `{"value":{"text":"v"}}`)
	}
	adm := kadm.NewClient(r.client(credential{user: "admin", secret: "admin-password", mechanism: sasl.Plain}))
	_, err := adm.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "app", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "app-password"}})
	check(t, err)
	grant := func(b *kadm.ACLBuilder, op kadm.ACLOperation) {
		_, err := adm.CreateACLs(t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral).Operations(op))
		check(t, err)
	}
	grant(kadm.NewACLs().Allow("User:app").Topics("open"), kadm.OpRead)
	grant(kadm.NewACLs().Allow("User:app").Topics("listed"), kadm.OpDescribe)

	r.logIn("app")
	topics := fetch[list[topicRow]](r, "GET /topics?internal=true", "")
	equal(t, "topics", fmt.Sprint(topics.Total, topics.Items[0].SizeBytes > 0, len(topics.Items[0].Received)), "2 true 1")
	equal(t, "statistics", fetch[overview](r, "GET /overview", "").Nodes[0].Stats, nil)
	guards := fetch[safeguards](r, "GET /safeguards", "")
	equal(t, "safeguards", guards.Security.State+" "+guards.Backup.State, "unknown unknown")
	equal(t, "size on a node", fetch[list[hostedPartition]](r, "GET /nodes/1/partitions", "").Items[1].SizeBytes, -1)
	equal(t, "partitions on a node", fetch[list[hostedPartition]](r, "GET /nodes/1/partitions", "").Total, 2)
	equal(t, "clients", fetch[list[connectedClient]](r, "GET /clients", "").Total, 0)
	equal(t, "records", len(fetch[recordPage](r, "GET /topics/open/records", "").Records), 1)
	for request, content := range map[string]string{"GET /topics/secret/records": "", "GET /topics/listed/records": "",
		"GET /topics/listed/partitions/0/records/0/value": "", "GET /topics/secret/partitions": "",
		"POST /topics/open/records": `{"value":null}`, "POST /topics": `{"name":"new"}`, "DELETE /topics/open": "",
		"GET /topics/open/configs": "", "PATCH /topics/open/configs": `{"set":{"retention.ms":"1"}}`,
		"POST /topics/open/partitions": `{"add":1}`, "GET /group?id=g": "", "DELETE /group?id=g": "",
		"GET /users": "", "GET /acls": "", "GET /quotas": "", "GET /denials": "", "GET /reassignments": "",
		"GET /topics/secret": "", "GET /topics/secret/trim?to=end": "", "GET /nodes/1/configs": "",
		"PATCH /nodes/all/configs": `{"set":{"log.retention.ms":"1d"}}`, "POST /subject?name=open-value": `{"schema":"\"int\""}`,
		"DELETE /subject?name=open-value&version=all": "", "PATCH /subject/config": `{"compatibility":"NONE"}`,
		"POST /topics/open/trim":                          r.expect(200, "GET /topics/open/trim?to=end", ""),
		"POST /topics/open/partitions/0/records/0/resend": "{}", "POST /topics/listed/partitions/0/records/0/resend": "{}",
		"GET /backups": "", "POST /transactions/abort": `{"id":"x","started":"2030-01-01T00:00:00Z"}`,
		"GET /teams": "", "GET /acls?user=app": "", "GET /topics/secret/deletion": "",
		"GET /autopilot": "", "GET /tasks": "", "GET /traffic": "", "GET /links": "", "GET /link?name=x": ""} {
		r.expect(403, request, content)
	}

	// The broker sees the console's address, so it would miss this rule.
	grant(kadm.NewACLs().Deny("User:app").DenyHosts("192.0.2.7").Topics("open"), kadm.OpRead)
	r.expect(200, "GET /topics/open/records", "")
	r.remote = "192.0.2.7:1"
	r.expect(403, "GET /topics/open/records", "")
	r.expect(200, "DELETE /session", "")
	r.expect(401, "GET /topics", "")

	r.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("admin:admin-password")))
	equal(t, "security", fetch[safeguards](r, "GET /safeguards", "").Security.State, "secured")
	equal(t, "users", fetch[list[userRow]](r, "GET /users", "").Items[0].Name, "app")
	equal(t, "ACLs", fetch[aclList](r, "GET /acls", "").Total, 3)
	equal(t, "quotas", fetch[list[quotaRow]](r, "GET /quotas", "").Total, 0)
	equal(t, "denial", fetch[list[denialRow]](r, "GET /denials?q=secret", "").Items[0].Principal, "User:app")
}

func TestGainedRight(t *testing.T) {
	t.Parallel()
	local := func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("192.0.2.1")} }
	for _, c := range []struct {
		permission               acl.Permission
		principal, host, browser string
		gained                   bool
	}{
		{acl.Allow, "User:a", "*", "192.0.2.7", false},
		{acl.Allow, "User:a", "192.0.2.1", "192.0.2.7", true},
		{acl.Allow, acl.Everyone, "127.0.0.1", "192.0.2.7", true},
		{acl.Allow, "User:b", "192.0.2.1", "192.0.2.7", false},
		{acl.Allow, "User:a", "192.0.2.9", "192.0.2.7", false},
		{acl.Allow, "User:a", "127.0.0.1", "::ffff:127.0.0.1", false},
		{acl.Deny, "User:a", "0:0:0:0:0:0:0:1", "::1", true},
		{acl.Deny, "User:a", "192.0.2.4/30", "192.0.2.7", true},
		{acl.Allow, "User:a", "192.0.2.0/30", "192.0.2.7", true},
		{acl.Allow, "User:a", "192.0.2.0/24", "192.0.2.7", false},
		{acl.Deny, "User:a", "192.0.2.9", "192.0.2.7", false},
	} {
		rules := []acl.ACL{{Permission: c.permission, Principal: c.principal, Host: c.host}}
		equal(t, fmt.Sprint(c), gainedRight(rules, "User:a", acl.Groups{}, netip.MustParseAddr(c.browser), local) != nil, c.gained)
	}
}

func TestScriptsBuildNoMarkup(t *testing.T) {
	t.Parallel()
	names, err := fs.Glob(assets, "assets/*.js")
	check(t, err)
	for _, name := range append(names, "assets/vendor/uPlot.iife.min.js") {
		data, err := assets.ReadFile(name)
		check(t, err)
		equal(t, name, string(regexp.MustCompile(`(inner|outer|Adjacent)HTML|eval\(|document\.write`).Find(data)), "")
	}
}
