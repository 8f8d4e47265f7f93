package inprocess

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/extension"
	"chronik/protocol/sasl"
	"chronik/protocol/schemaapi"
)

func expectPost(t *testing.T, url, contentType, body string, status int) {
	t.Helper()
	resp, err := http.Post(url, contentType, strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = resp.Body.Close() }()
	if got, _ := io.ReadAll(resp.Body); resp.StatusCode != status {
		t.Errorf("%s: got %d %.200s, want %d", url, resp.StatusCode, got, status)
	}
}

const intSchema = `{"schema":"\"int\""}`

func TestRegistry(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := startWith(t, Options{Nodes: 2, HTTP: true})
	urls, admin := c.RegistryURLs(), kadm.NewClient(clientOf(t, c.Addrs()[0]))
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, cluster.SchemasTopic); !errors.Is(err, kerr.InvalidTopicException) {
		t.Errorf("creating the registry's topic: %v", err)
	}
	var clients sync.WaitGroup
	for i := range 40 { // more than a node forwards at a time
		clients.Go(func() {
			expectPost(t, fmt.Sprint(urls[0], "/subjects/a%2F", i, "/versions"), "application/json", intSchema, 200)
		})
	}
	clients.Wait()
	expectHTTP(t, urls[1]+"/subjects/a%2F39/versions/1", 200, `"subject":"a/39","version":1,"id":1,`)
	expectPost(t, urls[1]+"/subjects/s/versions", "text/plain", intSchema, 415)
	expectPost(t, urls[1]+"/subjects/s/versions", "application/json", strings.Repeat(" ", schemaapi.MaxRequest+1), 422)

	for _, n := range c.nodes {
		system, key := n.runtime.System, registrycall.Key{ID: 1}
		future := actor.NewFuture(system, patience)
		system.Root.Send(n.handle.Node.Registry, &registrycall.Resolve{ReplyTo: message.ReplyTo{PID: future.PID()}, Key: key})
		reply, _ := future.Result()
		if r, ok := reply.(*registrycall.ResolveReply); !ok || r.Err != nil || !r.Entry.LiveIn("a/7") {
			t.Errorf("resolving: %+v", reply)
		}
	}

	if _, err := admin.DeleteTopic(t.Context(), cluster.SchemasTopic); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("deleting the registry's topic: %v", err)
	}
	expiring := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact,delete")}}
	if r, err := admin.AlterTopicConfigs(t.Context(), expiring, cluster.SchemasTopic); err != nil || r[0].Err == nil {
		t.Errorf("letting schemas expire: %v, %v", r, err)
	}
}

func TestRegistryUsesUsersAndACLs(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	as := func(login string) string { return strings.Replace(a.RegistryURLs()[0], "//", "//"+login, 1) }
	const versions, first = "/subjects/t-mine-value/versions", "/schemas/ids/1"
	large := schemaapi.Request{Method: "POST", Path: versions, Body: []byte(intSchema + strings.Repeat(" ", 2<<20))}
	for _, want := range []int{403, 200, 200} {
		if r, err := extension.Do(t.Context(), a.user, admincall.SchemaRegistry, large); r.Status != want {
			t.Fatalf("the admin call: %d %s, %v; want %d", r.Status, r.Body, err, want)
		}
		a.grant(kadm.NewACLs().Topics("t-mine").Operations(kadm.OpWrite))
	}
	expectHTTP(t, as("a:hush-a@")+first, 200, "int") // from now on, login and schema are cached
	expectHTTP(t, as("b:hush-b@")+first, 404, "40403")
	expectHTTP(t, as("b:hush-b@")+"/subjects", 200, "[]")
	expectHTTP(t, as("a:wrong@")+first, 401, `"error_code":401`)
	expectHTTP(t, as("")+first, 401, `"error_code":401`)

	a.alterUser("root", sasl.Hashes[0], "old")
	expectHTTP(t, as("root:old@")+first, 200, "int")
	a.alterUser("root", sasl.Hashes[0], "new")
	expectHTTP(t, as("root:old@")+first, 401, "")

	a.Stop()
	log, err := os.ReadFile(a.audit)
	if strings.Count(string(log), `"register-schema"`) != 1 || !strings.Contains(string(log), versions+" version=1 id=1") {
		t.Errorf("the audit log (%v):\n%s", err, log)
	}
}
