//go:build e2e

package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	orderFields = `{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"long"}`
	orderV1     = orderFields + `]}`
	orderV2     = orderFields + `,{"name":"note","type":"string","default":""}]}`
)

// call returns a call with a user's client, outside any request.
func (r *rig) call(user credential) *call {
	c := &call{ctx: r.t.Context(), console: r.console, session: &session{credential: user}, route: &route{method: "GET"}}
	check(r.t, c.connect())
	r.t.Cleanup(c.finish)
	return c
}

func register(t *testing.T, registry *schemaclient.Client, subject, format, text string) {
	t.Helper()
	check(t, registry.Do(t.Context(), "POST", "/subjects/"+url.PathEscape(subject)+"/versions",
		map[string]string{"schemaType": format, "schema": text}, nil))
}

// says checks a response's status, and that its body has a text.
func (r *rig) says(status int, request, content, want string) {
	r.t.Helper()
	if got := r.expect(status, request, content); !strings.Contains(got, want) {
		r.t.Fatalf("%s: no %s in %.1000s", request, want, got)
	}
}

func TestSubjects(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.says(200, "GET /subjects", "", `"items":[]`)
	r.expect(200, "POST /topics", `{"name":"orders"}`)
	registry := r.call(credential{}).admin.Schemas.Registry()
	for _, subject := range []string{"orders-value", "orders-shop.Order", "orders-eu-value", "orders-old", "a/b ?#"} {
		register(t, registry, subject, "AVRO", orderV1)
	}
	register(t, registry, "orders-value", "AVRO", orderV2)
	check(t, registry.Do(t.Context(), "POST", "/subjects/outer/versions", json.RawMessage(`{"schema":"[\"shop.Order\"]",
		"references":[{"name":"shop.Order","subject":"orders-value","version":2}]}`), nil))
	_, err := registry.Delete(t.Context(), "orders-value", 1, false)
	check(t, err)

	equal(t, "subjects", fmt.Sprint(fetch[subjectList](r, "GET /subjects?topic=orders&sort=-name", "").Items),
		"[{orders-value AVRO 2 2 orders} {orders-shop.Order AVRO 1 1 orders}]")
	s := fetch[subjectDetail](r, "GET /subject?name=orders-value", "")
	equal(t, "detail", fmt.Sprint(s.Versions, s.Deleted, s.Compatibility, s.ReferencedBy, s.Missing), "[2] [1]BACKWARD[{outer 1}] []")
	r.says(200, "GET /subject?name=outer", "", `"references":[{"subject":"orders-value","version":2}]`)
	r.says(200, "GET /subject?name=orders-eu-value", "", `"topic":""`)
	r.says(200, "GET /subject?name=orders-value&version=1", "", `"missing":[]`)
	r.expect(200, "GET /subject?name="+url.QueryEscape("a/b ?#"), "")
	r.says(200, "GET /subject/diff?name=orders-value&base=1", "", `{"op":"+","text":"      \"name\": \"note\","}`)
	r.says(200, "GET /subject/diff?name=orders-value&base=2", "", `"lines":[]`)
	for query, status := range map[string]int{"": 400, "?name=absent": 404, "?name=outer&version=9": 404,
		"?name=outer&version=x": 400, "/diff?name=outer": 400, "s?registry=x": 400} {
		r.expect(status, "GET /subject"+query, "")
	}
}

func TestProduceAndDecodeBySchema(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	registry := r.call(credential{}).admin.Schemas.Registry()
	register(t, registry, "t-key", "AVRO", `"string"`)
	register(t, registry, "avro", "AVRO", orderV1)
	register(t, registry, "proto", "PROTOBUF", `syntax = "proto3"; message A {} message B { int64 id = 1; }`)
	register(t, registry, "json", "JSON", `{"properties":{"id":{"type":"integer"}}}`)
	const large = "9007199254740993"
	for i, subject := range []string{"avro@1", "proto&value_message=B", "json"} {
		post := "POST /topics/t/records?key_schema=t-key&value_schema=" + subject
		r.says(400, post, `{"value":{"id":[]}}`, "id")
		r.expect(400, post, `{"value":{"id":1},"headers":{"__value_schema_id":"x"}}`)
		r.expect(200, post, `{"key":"k","value":{"id":`+large+`}}`)
		r.says(200, fmt.Sprintf("GET /topics/t/partitions/0/records/%d/value?decode=true", i), "", large)
	}
	r.expect(404, "POST /topics/t/records?value_schema=absent", `{"value":1}`)
	r.expect(400, "POST /topics/t/records?value_schema=", `{"value":1}`)
	r.expect(200, "POST /topics/t/records?value_schema=avro", `{"key":{"text":"plain"},"value":null}`)
	r.expect(200, "POST /topics/t/records", `{"value":{"base64":"AAAAAGMB"}}`)

	all, _ := r.readAll("/topics/t/records?from=start&columns=key,value.id")
	var got []string
	for _, v := range all[:4] {
		got = append(got, *v.Cells[0].Value.Text, *v.Cells[1].Value.Text)
	}
	equal(t, "cells", strings.Join(got, " "), strings.Repeat("k "+large+" ", 3)+"plain null")
	equal(t, "unknown schema", all[4].DecodedValue.Error != "" && all[4].Cells[1].Error != "" && all[4].Value != nil, true)
	for _, query := range []string{"decode=true&q=", "where=value.id=="} {
		all, _ = r.readAll("/topics/t/records?from=start&" + query + large)
		equal(t, query, len(all), 3)
	}
	equal(t, "decoded by default", strings.Contains(r.expect(200, "GET /topics/t/records", ""), "decoded"), false)
	r.says(200, "GET /topics/t/schemas", "", `"records":3,"subjects":[{"subject":"t-key","version":1}]`)
	for _, query := range []string{"where=id>1", "where=offset%2==0", "where=1..99", "columns=,", "decode=yes", "where=true&where=false"} {
		r.expect(400, "GET /topics/t/records?"+query, "")
	}

	r.says(200, "GET /topics/t/violations", "", `"mode":"off"`)
	r.expect(200, "PATCH /topics/t/configs", `{"set":{"confluent.value.schema.validation":"true"}}`)
	r.says(400, "POST /topics/t/records?value_schema=avro", `{"value":{"id":1}}`, "t-value")
	r.says(200, "GET /topics/t/violations?sort=-records", "", `"mode":"enforce","cause":"wrong_subject","records":1`)
}

func TestOneIDInSeveralContexts(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics", `{"name":"u","partitions":1,"configs":{"`+config.ValidationContext+`":".new"}}`)
	operator := r.call(credential{}).admin
	for subject, field := range map[string]string{"t-key": "id", ":.old:t-value": "cents", ":.new:item": "stock"} {
		register(t, operator.Schemas.Registry(), subject, "AVRO", strings.Replace(orderV1, "id", field, 1))
	}
	r.expect(200, "POST /topics/t/records?key_schema=t-key&value_schema=:.old:t-value", `{"key":{"id":1},"value":{"cents":2}}`)
	r.expect(200, "POST /topics/u/records?value_schema=item", `{"value":{"stock":3}}`)
	checkContexts := func() {
		r.says(200, "GET /topics/t/records?columns=key.id,value.cents", "", `{"text":"1","size":1}},{"value":{"text":"2"`)
		r.says(200, "GET /topics/t/records?decode=true&context=.new", "", `{\"stock\":2}`)
		r.says(200, "GET /topics/u/records?decode=true", "", `{\"stock\":3}`)
		r.says(200, "GET /topics/t/records?decode=true&context=.", "", `{\"id\":2}`)
		r.says(200, "GET /topics/t/schemas", "", `":.old:t-value"`)
		r.says(400, "POST /topics/t/records?value_schema=:.new:item", `{"value":{"stock":1}}`, ".old")
		r.says(400, "POST /topics/u/records?value_schema=:.:t-key", `{"value":{"id":1}}`, ".new")
	}
	checkContexts()
	r.serveRegistry(operator)
	checkContexts()
	r.expect(200, "POST /topics/t/records?value_schema=item&context=.new", `{"value":{"stock":1}}`)
}

func TestFilterCountsEachRecordOnce(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":4}`)
	var records []*kgo.Record
	for i := range 600 {
		records = append(records, &kgo.Record{Topic: "t", Key: fmt.Append(nil, i),
			Value: []byte([]string{`{"n":1}`, `{"n":9}`, `{"n":[]}`}[i%3])})
	}
	check(t, r.client(credential{}).ProduceSync(t.Context(), records...).FirstErr())
	for _, from := range []string{"start", "newest"} {
		matches, unevaluated := 0, 0
		for next, left := "from="+from, int64(1); left > 0; {
			page := fetch[recordPage](r, "GET /topics/t/records?where=value.n>5&"+next, "")
			matches, unevaluated = matches+len(page.Records), unevaluated+page.Unevaluated
			next, left = "cursor="+page.Cursor, page.Remaining
			if from == "newest" {
				next, left = "before="+page.Before, page.Earlier
			}
		}
		equal(t, from, [2]int{matches, unevaluated}, [2]int{200, 200})
	}
}

// serveRegistry makes a registry the console's outside one. It takes the operator's login until revoked is set.
func (r *rig) serveRegistry(client *admin.Client) (revoked *atomic.Bool) {
	revoked = &atomic.Bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var body json.RawMessage
		if _, password, _ := req.BasicAuth(); password != "hunter2" || revoked.Load() {
			writeJSON(w, 401, schemaapi.Errorf(schemaapi.Unauthenticated, "no"))
		} else if err := client.Schemas.Registry().Do(req.Context(), req.Method, req.RequestURI, nil, &body); err != nil {
			writeJSON(w, statusOf(err), err)
		} else {
			writeJSON(w, 200, body)
		}
	}))
	r.t.Cleanup(server.Close)
	var err error
	r.console.Registry, err = OutsideRegistry(&config.Settings{ConsoleRegistry: strings.Replace(server.URL, "//", "//op:hunter2@", 1)})
	check(r.t, err)
	return revoked
}

func TestSchemasHaveTheReadersRights(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN", "super.users": "User:admin",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required ` +
			`user_admin="admin-password" user_app="app-password";`}})
	owner := credential{user: "admin", secret: "admin-password", mechanism: sasl.Plain}
	operator := r.call(owner).admin
	register(t, operator.Schemas.Registry(), "open-value", "AVRO", orderV1)
	register(t, operator.Schemas.Registry(), "secret-value", "AVRO", orderV1)
	register(t, operator.Schemas.Registry(), "secret-value", "AVRO", orderV2)
	r.logIn("admin")
	r.expect(200, "POST /topics", `{"name":"open","partitions":1}`)
	r.expect(200, "POST /topics/open/records?value_schema=open-value", `{"value":{"id":1}}`)
	r.expect(200, "POST /topics/open/records?value_schema=secret-value", `{"value":{"id":2}}`)
	r.says(200, "GET /topics/open/records?decode=true", "", "note")
	_, err := kadm.NewClient(r.client(owner)).CreateACLs(t.Context(),
		kadm.NewACLs().Allow("User:app").Topics("open").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	check(t, err)

	// The CLI cannot read the topic's config as this user, which matters only once there is a second context.
	app := r.call(credential{user: "app", secret: "app-password", mechanism: sasl.Plain}).admin
	decoder := recordview.NewDecoder(app.Schemas.Registry(), recordview.Options{TopicContext: func(ctx context.Context, topic string) (string, error) {
		return app.Schemas.Context(ctx, topic, app.Schemas.Registry())
	}})
	_, err = decoder.ContextOf(t.Context(), "open", recordview.ValuePart, 1)
	check(t, err)
	register(t, operator.Schemas.Registry(), ":.c:open-key", "AVRO", orderV1)
	_, err = decoder.ContextOf(t.Context(), "open", recordview.ValuePart, 1)
	if !schemaclient.Unavailable(err) {
		t.Errorf("an unreadable context: %v", err)
	}

	r.logIn("app")
	checkRights := func() {
		for path, want := range map[string]string{"/subjects": "open-value", "/subject?name=open-value": `"missing":[]`,
			"/topics/open/schemas": "open-value", "/topics/open/records?decode=true": `{\"id\":1}`} {
			got := r.expect(200, "GET "+path, "")
			if !strings.Contains(got, want) || strings.Contains(got, "secret") || strings.Contains(got, "note") {
				t.Fatalf("%s: %s", path, got)
			}
		}
		r.expect(403, "GET /subject?name=secret-value", "")
		r.expect(403, "GET /subject/diff?name=secret-value&base=1", "")
		r.expect(403, "GET /topics/secret/violations", "")
		r.expect(403, "POST /topics/open/records?value_schema=secret-value", `{"value":{}}`)
	}
	checkRights()
	revoked := r.serveRegistry(operator)
	checkRights()

	revoked.Store(true)
	equal(t, "password shown", strings.Contains(r.expect(503, "GET /subjects", ""), "hunter2"), false)
	r.expect(503, "GET /topics/open/records?where=value.id>0", "")
	r.says(200, "GET /topics/open/records?decode=true", "", "cannot fetch schemas")
	conditions := &r.console.Node.Health.Conditions
	equal(t, "conditions", len(conditions.Of(health.ConsoleRegistryFailing)), 1)
	revoked.Store(false)
	r.says(200, "GET /subjects", "", `"outside_registry":true`)
	equal(t, "conditions afterwards", len(conditions.Of(health.ConsoleRegistryFailing)), 0)
}
