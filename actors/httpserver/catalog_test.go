package httpserver

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/api/admincall"
	"chronik/actors/broker"
	"chronik/actors/cluster"
	"chronik/actors/httpserver/ticket"
	"chronik/actors/message"
	"chronik/actors/netio"
	"chronik/actors/objectstore/backend"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/iceberg"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

// catalogRig is a standalone node. With logins, it has the super user admin and the user app.
type catalogRig struct {
	t        *testing.T
	settings config.Settings
	node     *actors.Node
	server   *Server
	kafka    *kgo.Client
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCatalog(t *testing.T, logins bool) *catalogRig {
	t.Parallel()
	port, err := netio.ReservePort()
	check(t, err)
	r := &catalogRig{t: t, settings: config.Settings{Mode: config.Standalone, NodeID: 1, DataDir: t.TempDir(),
		BindAddr: "127.0.0.1", KafkaPort: port}}
	if logins {
		r.settings.Kafka = map[string]string{
			"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN", "super.users": "User:admin",
			"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_admin="admin-password";`,
			"authorizer.class.name":                               config.StandardAuthorizer, "audit.log.file": filepath.Join(t.TempDir(), "audit")}
	}
	log, set, fatal := slog.New(slog.DiscardHandler), metrics.NewSet(), func(why string) { panic(why) }
	e, runtime := netio.NewEnv(log, fatal), actors.NewRuntime(set, log, fatal)
	e.Tables, err = backend.NewTables(&r.settings, nil)
	check(t, err)
	service, err := auth.Open(e, &r.settings)
	check(t, err)
	h, err := broker.Start(broker.Options{Settings: &r.settings, Env: e, Runtime: runtime, Metrics: set, Auth: service})
	check(t, err)
	r.server, err = Start("127.0.0.1:0", Options{Settings: &r.settings, Log: log, Metrics: set, Auth: service, Services: Services()})
	check(t, err)
	r.server.Attach(h)
	t.Cleanup(func() {
		r.server.Close()
		stopped := actor.NewFuture(runtime.System, time.Minute)
		runtime.System.Root.Send(h.Broker, &message.Shutdown{ReplyTo: message.ReplyTo{PID: stopped.PID()}})
		check(t, stopped.Wait())
		check(t, runtime.System.Root.StopFuture(h.Broker).Wait())
		e.Tables.Close()
	})
	r.node, r.kafka = h.Node, r.client("admin")
	if logins {
		r.setPassword("app-password")
	}
	return r
}

func (r *catalogRig) client(user string) *kgo.Client {
	opts := []kgo.Opt{kgo.SeedBrokers(fmt.Sprint("127.0.0.1:", r.settings.KafkaPort))}
	if r.settings.Kafka != nil {
		opts = append(opts, kgo.SASL(plain.Auth{User: user, Pass: user + "-password"}.AsMechanism()))
	}
	c, err := kgo.NewClient(opts...)
	check(r.t, err)
	r.t.Cleanup(c.Close)
	return c
}

func (r *catalogRig) setPassword(password string) {
	got, err := kadm.NewClient(r.kafka).AlterUserSCRAMs(r.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "app", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	check(r.t, err)
	check(r.t, got.Error())
}

func (r *catalogRig) allow(topic string, op kadm.ACLOperation) {
	got, err := kadm.NewClient(r.kafka).CreateACLs(r.t.Context(),
		kadm.NewACLs().Topics(topic).Operations(op).Allow("User:app").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral))
	check(r.t, err)
	check(r.t, got[0].Err)
}

// addTable creates a topic with a frozen table, and returns the path of its metadata file.
func (r *catalogRig) addTable(topic string, version int64) string {
	_, err := kadm.NewClient(r.kafka).CreateTopic(r.t.Context(), 1, 1, nil, topic)
	check(r.t, err)
	table := cluster.Table{Topic: r.node.View.Image().Topics[topic].ID, Name: topic, Metadata: "m.json"}
	path := filepath.Join(r.settings.DataDir, table.Dir(), table.Metadata)
	check(r.t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(r.t, os.WriteFile(path, []byte(`{"of": "`+topic+`"}`), 0o644))
	for _, table.Version = range []int64{0, version} {
		reply := r.node.AwaitCommand(message.CmdCommitTables, must.JSON([]message.TableCommit{{Next: table}}), time.Minute)
		if reply.Reason != kerror.None || string(reply.Body) != `[""]` {
			r.t.Fatalf("%v %s %s", reply.Reason, reply.Message, reply.Body)
		}
	}
	return path
}

// expect sends "METHOD PATH [FORM]" with a token or USER:PASSWORD, and returns the body. A path is below /iceberg/v1
// unless it begins with a slash.
func (r *catalogRig) expect(login, request string, status int, text string) string {
	r.t.Helper()
	parts := append(strings.Fields(request), "")
	if parts[1][0] != '/' {
		parts[1] = "/iceberg/v1/" + parts[1]
	}
	req, err := http.NewRequestWithContext(r.t.Context(), parts[0], "http://"+r.server.Addr+parts[1], strings.NewReader(parts[2]))
	check(r.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if user, password, basic := strings.Cut(login, ":"); basic {
		req.SetBasicAuth(user, password)
	} else if login != "" {
		req.Header.Set("Authorization", "Bearer "+login)
	}
	resp, err := http.DefaultClient.Do(req)
	check(r.t, err)
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	check(r.t, err)
	if resp.StatusCode != status || !strings.Contains(strings.Join(strings.Fields(string(body)), ""), text) ||
		(len(body) > 0 && !json.Valid(body)) {
		r.t.Errorf("%.100s: got %d %.300s, want %d with %s", request, resp.StatusCode, body, status, text)
	}
	return string(body)
}

const (
	askToken = "POST oauth/tokens grant_type=client_credentials"
	tables   = "namespaces/topics/tables"
	app      = "app:app-password"
)

func (r *catalogRig) token(login, request string) string {
	r.t.Helper()
	var got struct {
		Token string `json:"access_token"`
	}
	check(r.t, json.Unmarshal([]byte(r.expect(login, request, 200, `"token_type":"bearer"`)), &got))
	return got.Token
}

func TestCatalog(t *testing.T) {
	r := startCatalog(t, false)
	path := r.addTable("a.b", 1)
	r.addTable("empty", 0)
	r.addTable("deleted", 1)
	_, err := kadm.NewClient(r.kafka).DeleteTopic(t.Context(), "deleted")
	check(t, err)
	token := r.token("any:one", askToken)
	for _, c := range []struct {
		request string
		status  int
		text    string
	}{
		{"GET config?warehouse=x", 200, `"defaults":{},"overrides":{},"endpoints":["GET/v1/{prefix}/namespaces",`},
		{"GET namespaces", 200, `{"namespaces":[["topics"]]}`},
		{"GET namespaces?parent=topics", 200, `{"namespaces":[]}`},
		{"GET namespaces?parent=x", 404, "NoSuchNamespaceException"},
		{"GET namespaces/topics", 200, `{"namespace":["topics"],"properties":{}}`},
		{"HEAD namespaces/topics", 204, ""},
		{"HEAD namespaces/x", 404, ""},
		{"GET namespaces/x/tables", 404, "NoSuchNamespaceException"},
		{"GET " + tables, 200, `{"identifiers":[{"namespace":["topics"],"name":"a.b"}]}`},
		{"GET " + tables + "/a.b", 200, `{"metadata-location":"file://` + path + `","config":{},"metadata":{"of":"a.b"}}`},
		{"HEAD " + tables + "/a.b", 204, ""},
		{"HEAD " + tables + "/empty", 404, ""},
		{"GET " + tables + "/deleted", 404, `"type":"NoSuchTableException","code":404`},
		{"GET namespaces/topics%1Fa.b/tables/files", 404, "NoSuchTableException"},
		{"GET namespaces/x/tables/a.b", 404, "NoSuchTableException"},
		{"POST " + tables + "/a.b {}", 403, "read-only"},
		{"DELETE " + tables + "/a.b", 403, "read-only"},
		{"POST namespaces {}", 403, "ForbiddenException"},
		{"GET /iceberg", 404, "nosuchendpoint"},
		{"POST oauth/tokens grant_type=password", 400, `"error":"invalid_request"`},
		{askToken + "&x=" + strings.Repeat("x", maxTokenForm), 400, "atmost"},
	} {
		r.expect(token, c.request, c.status, c.text)
	}
}

func TestCatalogWithBadFiles(t *testing.T) {
	r := startCatalog(t, false)
	path, load := r.addTable("t", 1), "GET "+tables+"/t"
	check(t, os.WriteFile(path, []byte(`{"x":"`+strings.Repeat("x", usualMetadata)+`"}`), 0o644))
	r.expect("", load, 200, `x"}}`)
	check(t, os.Truncate(path, iceberg.MaxFileSize+1))
	r.expect("", load, 500, "size")
	for _, size := range []int64{10, 0} {
		check(t, os.Truncate(path, size))
		r.expect("", load, 500, "corrupt")
	}
	check(t, os.Remove(path))
	r.expect("", load, 500, "cannotread")
	r.node.Env.Tables.SetOwned(false)
	r.expect("", load, 503, "ServiceUnavailableException")

	c := r.server.catalog.Load()
	if held := c.loads.Load(); held != 0 {
		t.Errorf("loads still hold %d bytes", held)
	}
	c.loads.Add("", loadMemory)
	impatient, leave := context.WithCancel(t.Context())
	leave()
	req := httptest.NewRequestWithContext(impatient, "GET", "/", nil)
	req = req.WithContext(context.WithValue(impatient, callerKey{}, r.server.newCaller(req, catalogService())))
	req.SetPathValue("namespace", "topics")
	req.SetPathValue("table", "t")
	if err := c.loadTable(httptest.NewRecorder(), req); err.Code != 503 || !strings.Contains(err.Message, "too many") {
		t.Errorf("without memory: %+v", err)
	}
}

func TestTablesObeyACLs(t *testing.T) {
	r := startCatalog(t, true)
	for _, topic := range []string{"hidden", "listed", "read"} {
		r.addTable(topic, 1)
	}
	r.allow("listed", kadm.OpDescribe)
	r.allow("read", kadm.OpRead)
	r.expect("", "GET config", 401, "NotAuthorizedException")
	r.expect(app, "GET "+tables, 200, `[{"namespace":["topics"],"name":"listed"},{"namespace":["topics"],"name":"read"}]`)
	r.expect(app, "GET "+tables+"/read", 200, `"of":"read"`)
	r.expect(app, "HEAD "+tables+"/listed", 204, "")
	r.expect(app, "GET "+tables+"/listed", 403, "READonTOPIC")
	r.expect(app, "HEAD "+tables+"/hidden", 404, "")
	hidden, absent := r.expect(app, "GET "+tables+"/hidden", 404, ""), r.expect(app, "GET "+tables+"/absent", 404, "")
	if strings.ReplaceAll(hidden, "hidden", "absent") != absent {
		t.Errorf("%s differs from %s", hidden, absent)
	}

	client := r.client("app")
	list, err := extension.Do(t.Context(), client, admincall.ListTables, admincall.ListTablesRequest{})
	if err != nil || len(list.Tables) != 2 || list.Tables[0].Table.Topic != "listed" {
		t.Errorf("list-tables: %+v, %v", list, err)
	}
	r.allow("read", kadm.OpDelete)
	id := r.node.View.Image().Topics["listed"].ID
	for name, want := range map[string]string{"listed": "needs DELETE", "read": "no such table"} {
		_, err := extension.Do(t.Context(), client, admincall.DropTable, admincall.DropTableRequest{Topic: name, ID: id.String()})
		if !strings.Contains(fmt.Sprint(err), want) || r.node.View.Image().Tables[id].Version == 0 {
			t.Errorf("drop-table under the name %s: %v", name, err)
		}
		for _, call := range []*admincall.TableTaskCall{admincall.EraseRows, admincall.RepairTable, admincall.DescribeTableTask} {
			_, err := extension.Do(t.Context(), client, call, admincall.TableTaskRequest{Topic: name, ID: id.String(), Digests: make([]byte, 32)})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s under the name %s: %v", call.Name, name, err)
			}
		}
	}

	_, err = extension.Do(t.Context(), client, admincall.PublishTables, admincall.PublishTablesRequest{Topic: "read"})
	if !strings.Contains(fmt.Sprint(err), "needs ALTER") {
		t.Errorf("publish-tables: %v", err)
	}

	// Rights follow the topic, not the table's name.
	for _, rename := range [][2]string{{"read", "renamed"}, {"hidden", "read"}} {
		got, err := kadm.NewClient(r.kafka).AlterTopicConfigs(t.Context(),
			[]kadm.AlterConfig{{Name: config.TableName, Value: &rename[1]}}, rename[0])
		check(t, err)
		check(t, got[0].Err)
	}
	r.expect(app, "GET "+tables, 200, `"name":"listed"},{"namespace":["topics"],"name":"renamed"}]`)
	r.expect(app, "GET "+tables+"/renamed", 200, `"of":"read"`)
	r.expect(app, "GET "+tables+"/read", 404, "")

	for _, event := range []string{`"action":"publish-tables"`, `"action":"HTTP","operation":"READ","resourceType":"TOPIC","name":"hidden"`,
		`"action":"erase-rows","resourceType":"TOPIC","name":"read"`, "dry_run=false keys=2",
		`"action":"drop-table","resourceType":"TOPIC","name":"read"`} {
		if !poll(t.Context(), time.Minute, func() bool {
			log, _ := os.ReadFile(r.settings.Kafka["audit.log.file"])
			return strings.Contains(string(log), event)
		}) {
			t.Errorf("the audit log lacks %s", event)
		}
	}
}

func TestCatalogTokens(t *testing.T) {
	r := startCatalog(t, true)
	r.expect("", askToken, 401, `"error":"invalid_client"`)
	r.expect("app:wrong", askToken, 401, `"error":"invalid_client"`)
	r.expect("", askToken+"&client_id=app&client_secret=wrong", 401, `"error":"invalid_client"`)
	r.expect("", askToken+"&client_secret=app-password", 401, "USER:PASSWORD")
	r.expect(noLoginToken, "GET config", 401, "")

	token := r.token("", askToken+"&client_id=app&client_secret=app-password")
	renewed := r.token(token, "POST oauth/tokens grant_type="+url.QueryEscape("urn:ietf:params:oauth:grant-type:token-exchange"))
	r.expect(renewed, "GET config", 200, "")
	r.expect(token+"A", "GET config", 401, "")
	admin := r.token("admin:admin-password", askToken)
	r.expect(admin, "GET /registry/subjects", 401, "")
	r.expect(admin, "GET /faults", 401, "")
	sessions := r.node.View.Image().Sessions
	if len(sessions) != 2 {
		t.Errorf("two users have %d sessions", len(sessions))
	}
	id, _, _ := strings.Cut(token, "_")
	for purpose, valid := range map[string]time.Duration{forCatalog: -time.Second, "access": time.Hour} {
		other, err := ticket.Ticket{Secret: "app-password", Expires: time.Now().Add(valid)}.Seal(id, sessions[id].Key, purpose)
		check(t, err)
		r.expect(other, "GET config", 401, "expired")
	}

	_, err := extension.Do(t.Context(), r.kafka, admincall.LogOut, admincall.LogOutRequest{User: "app"})
	check(t, err)
	r.expect(token, "GET config", 401, "revoked")
	r.expect(admin, "GET config", 200, "")

	token = r.token(app, askToken)
	r.setPassword("new-password")
	r.expect(token, "GET config", 401, "")
	r.expect(token, askToken, 401, "")

	token = r.token("app:new-password", askToken)
	_, err = kadm.NewClient(r.kafka).AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "app", Mechanism: kadm.ScramSha256}}, nil)
	check(t, err)
	r.expect(token, "GET config", 401, "")
}

func TestCatalogWithoutQuorum(t *testing.T) {
	r := startCatalog(t, true)
	r.addTable("t", 1)
	r.allow("t", kadm.OpRead)
	token, metadata := r.token(app, askToken), r.node.Metadata()
	r.node.SetMetadata(nil)
	defer r.node.SetMetadata(metadata)
	r.expect(token, "GET "+tables+"/t", 200, "")
	r.expect(token, "GET "+tables+"/absent", 503, "")
	r.expect(cluster.CatalogSession+"new_x", "GET config", 503, "")
	r.expect("admin:admin-password", askToken, 503, "temporarily_unavailable")
}
