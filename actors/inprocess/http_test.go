package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/access/gate"
	"chronik/actors/actortest/suite"
	"chronik/actors/httpserver"
	"chronik/actors/netio"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func expectHTTP(t *testing.T, url string, status int, text string) {
	t.Helper()
	if got, body := get(t, url); got != status || !strings.Contains(body, text) {
		t.Errorf("%s: got %d %.200q, want %d with %q", url, got, body, status, text)
	}
}

func awaitStatus(t *testing.T, url string, status int) {
	t.Helper()
	waitUntil(t, fmt.Sprint(url, " answers ", status), func() bool {
		got, _ := get(t, url)
		return got == status
	})
}

func TestHTTPIsOptIn(t *testing.T) {
	t.Parallel()
	if c := startWith(t, Options{}); c.URLs() != nil || c.nodes[0].http != nil {
		t.Errorf("the node has an HTTP port: %v", c.URLs())
	}
}

// TestHTTPFollowsItsNode is not parallel, because another test could take the ports of the stopped node.
func TestHTTPFollowsItsNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	c := startWith(t, Options{Nodes: 3, HTTP: true})
	urls := c.URLs()
	if err := c.StopNode(3); err != nil {
		t.Fatal(err)
	}
	// Neither the stop nor a failed start leaves a port open.
	for _, addr := range []string{strings.TrimPrefix(urls[2], "http://"), c.Addrs()[2]} {
		l, err := netio.ListenTCP(addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Restart(3); err == nil || !strings.Contains(err.Error(), addr) {
			t.Fatalf("restart while %s is in use: %v", addr, err)
		}
		_ = l.Close()
	}
	if err := c.Restart(3); err != nil {
		t.Fatal(err)
	}
	for _, url := range urls {
		awaitStatus(t, url+"/readyz", 200)
		expectHTTP(t, url+"/healthz", 200, "ok")
		expectHTTP(t, url+"/metrics", 200, "\nchronik_nodes 3\n")
		expectHTTP(t, url+"/faults", 403, "disabled")
	}
}

// serveResources returns the address of a service on node 1 that authorizes /r/KIND/NAME, or with ?list tells whether
// it is visible.
func serveResources(t *testing.T, c *Cluster) string {
	service, routes := httpserver.Service{Paths: []string{"/r/"}, Access: httpserver.PerResource}, httpserver.Routes{}
	for kind, p := range map[string]gate.Permission{"topic": gate.On(acl.Topic, acl.Read),
		"write": gate.On(acl.Topic, acl.Write), "group": gate.On(acl.Group, acl.Read),
		"cluster": gate.On(acl.Cluster, acl.Describe)} {
		service.Needs = append(service.Needs, p)
		routes["GET /r/"+kind+"/{name}"] = func(w http.ResponseWriter, r *http.Request) {
			caller, name, visible := httpserver.CallerOf(r), r.PathValue("name"), true
			var err error
			if r.URL.Query().Has("list") {
				visible, err = caller.Visible(p, name)
			} else {
				err = caller.Authorize(p, name)
			}
			if err != nil {
				httpserver.Refuse(w, httpserver.StatusOf(err), err.Error())
				return
			}
			_, _ = fmt.Fprintln(w, caller.Subject.Principal, visible)
		}
	}
	service.Routes = func(*httpserver.Server) httpserver.Routes { return routes }
	o := c.nodes[0].http.Options
	o.Services, o.Settings = httpserver.Services(service), &config.Settings{FaultInjection: true}
	server, err := httpserver.Start(address(0), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.Attach(c.nodes[0].handle)
	return server.Addr
}

func createACLs(t *testing.T, admin *kadm.Client, b *kadm.ACLBuilder, pattern kadm.ACLPattern) {
	t.Helper()
	results, err := admin.CreateACLs(generous(t), b.ResourcePatternType(pattern))
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
}

func readTopic(name string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(name).Operations(kadm.OpRead)
}

func TestHTTPAuthorizesResources(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	createACLs(t, a.admin, readTopic("p-").Allow("User:a").AllowHosts("127.0.0.1"), kadm.ACLPatternPrefixed)
	createACLs(t, a.admin, readTopic("p-secret").Deny("User:a").DenyHosts("*"), kadm.ACLPatternLiteral)
	createACLs(t, a.admin, readTopic("p-hr-").Deny("User:a").DenyHosts("*"), kadm.ACLPatternPrefixed)
	addr := serveResources(t, a.Cluster)
	url := "http://a:hush-a@" + addr
	for _, path := range []string{"topic/t-mine", "topic/p-1", "topic/p-secret2", "group/g", "topic/p-1?list"} {
		expectHTTP(t, url+"/r/"+path, 200, "User:a true")
	}
	denied := []string{"topic/t-other", "topic/t-mine2", "topic/p-secret", "topic/p-hr-1", "write/t-mine",
		"group/t-mine", "cluster/" + acl.ClusterName}
	for _, path := range denied {
		expectHTTP(t, url+"/r/"+path, 403, "not authorized")
		expectHTTP(t, url+"/r/"+path+"?list", 200, "false")
	}
	expectHTTP(t, url+"/metrics", 200, fmt.Sprintf("\nchronik_authorization_denials_total %d\n", len(denied)))
	for login, status := range map[string]int{"": 401, "a:wrong@": 401, "b:hush-b@": 403} {
		expectHTTP(t, "http://"+login+addr+"/r/topic/t-mine", status, "error")
	}

	a.revoke(readTopic("t-mine"))
	expectHTTP(t, url+"/r/topic/t-mine", 403, "t-mine")
	a.grant(kadm.NewACLs().Clusters().Operations(kadm.OpDescribe))
	expectHTTP(t, url+"/r/cluster/"+acl.ClusterName, 200, "")
	expectHTTP(t, url+"/faults", 403, "on the cluster")
	a.grant(kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	resp, err := http.Post(url+"/faults", "text/plain", nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()

	a.Stop()
	log, err := os.ReadFile(a.audit)
	for _, event := range []string{`"HTTP".*"resourceType":"TOPIC","name":"p-secret"`,
		`"alter-faults","detail":"POST /faults","outcome":"authorized"`} {
		if !regexp.MustCompile(`"principal":"User:a","host":"127.0.0.1","action":` + event).Match(log) {
			t.Errorf("the audit log lacks %s (%v):\n%s", event, err, log)
		}
	}
}

// ACLs also apply without logins, and a node that has lost its quorum decides nothing.
func TestHTTPRefusesWithStaleACLs(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := startWith(t, Options{Nodes: 2, HTTP: true, Configs: map[string]string{
		"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
		"authorizer.max.staleness.ms": "5000"}})
	admin := kadm.NewClient(clientOf(t, c.Addrs()[0]))
	createACLs(t, admin, readTopic("private").Allow("User:a").AllowHosts("*"), kadm.ACLPatternLiteral)
	url := "http://" + serveResources(t, c) + "/r/topic/"
	awaitStatus(t, url+"private", 403)
	awaitStatus(t, url+"t", 200)
	if err := c.StopNode(2); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, url+"t", 503)
	expectHTTP(t, url+"t?list", 503, "out of date")
}
