//go:build e2e

package operator

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// consoleUser sends API requests to the console at a URL.
type consoleUser struct {
	t          *testing.T
	url, token string
}

func (u consoleUser) at(n *e2e.Node) consoleUser {
	u.url = "http://" + n.MetricsAddr() + "/"
	return u
}

// try takes "METHOD PATH", and pairs of a header's name and value.
func (u consoleUser) try(status int, request, body string, headers ...string) (string, error) {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(u.t.Context(), method, u.url+"api/v1"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	headers = append(headers, "Content-Type", "application/json", "Authorization", "Bearer "+u.token, "Referer", u.url)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != status {
		err = fmt.Errorf("%s at %s: status %d, want %d: %s", request, u.url, resp.StatusCode, status, text)
	}
	return string(text), err
}

func (u consoleUser) expect(status int, request, body string, headers ...string) {
	u.t.Helper()
	if _, err := u.try(status, request, body, headers...); err != nil {
		u.t.Fatal(err)
	}
}

// await repeats a request until it succeeds with a text.
func (u consoleUser) await(request, body, want string) (text string) {
	u.t.Helper()
	e2e.Eventually(u.t, time.Minute, request, func() (err error) {
		text, err = u.try(200, request, body)
		if err == nil && !strings.Contains(text, want) {
			err = fmt.Errorf("no %s in %s", want, text)
		}
		return err
	})
	return text
}

func (u consoleUser) logIn(name string) consoleUser {
	u.t.Helper()
	var result struct{ Token string }
	text := u.await("POST /session", fmt.Sprintf(`{"user":%q,"password":"%s-password"}`, name, name), "token")
	if err := json.Unmarshal([]byte(text), &result); err != nil {
		u.t.Fatal(err)
	}
	u.token = result.Token
	return u
}

// startNginx sets only what it needs to run in a directory of its own. It removes the prefix /stripped and keeps /kafka.
func startNginx(t *testing.T, addr string, nodes []*e2e.Node) {
	dir, text := t.TempDir(), "daemon off; master_process off; pid pid; events {} http { access_log off; "
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		text += kind + "_temp_path " + kind + "; "
	}
	text += "upstream chronik { "
	for _, n := range nodes {
		text += "server " + n.MetricsAddr() + "; "
	}
	text += "} server { listen " + addr + "; location /stripped/ { proxy_pass http://chronik/; } " +
		"location /kafka/ { proxy_pass http://chronik; } } }"
	e2e.Start(t, "nginx", dir, nil, "nginx", "-p", dir, "-e", "stderr", "-c", pki.File(t, []byte(text)))
}

// TestConsoleBehindNginx has three nodes in round robin, and a real OpenID provider.
func TestConsoleBehindNginx(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "nginx")
	b, addr := openBrowser(t), fmt.Sprint("127.0.0.1:", e2e.FreePorts(t, 1)[0])
	home := "http://" + addr + "/kafka/"
	issuer := e2e.StartOpenIDProvider(t, home)
	c := e2e.StartCluster(t, 3, "--initial-users-file", pki.File(t, []byte("admin=admin-password\napp=app-password\n")),
		"--console-url", home, "--cluster-name", "payments-prod", "--console-oidc-client-id", "console",
		"--console-oidc-secret", "secret", "--console-oidc-scopes", "kafka",
		"--config", pki.File(t, []byte("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\n"+
			"sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\nsuper.users=User:admin\noffsets.topic.num.partitions=1\n"+
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"+
			"sasl.oauthbearer.jwks.endpoint.url="+issuer+"/jwks\nsasl.oauthbearer.expected.issuer="+issuer+"\n"+
			"sasl.oauthbearer.expected.audience=kafka\n")))
	startNginx(t, addr, c.Nodes)
	admin := consoleUser{t: t, url: home}
	for _, n := range c.Nodes {
		admin.at(n).logIn("admin").await("GET /overview", "", "All 3 nodes are up")
	}
	admin = admin.logIn("admin")
	admin.expect(200, "POST /topics", `{"name":"orders","partitions":3,"replication_factor":1}`, "Origin", "http://"+addr)
	admin.expect(200, "POST /topics", `{"name":"secret","partitions":1}`)
	admin.expect(403, "DELETE /topics/orders", "", "Origin", "http://other.example")
	admin.expect(403, "GET /topics", "", "Sec-Fetch-Site", "cross-site")
	for p := range 3 {
		admin.expect(200, "POST /topics/orders/records", fmt.Sprintf(`{"partition":%d,"value":"v"}`, p))
	}
	admin.await("POST /group/reset?id=billing", `{"to":"start","topic":"orders","apply":true}`, "changes")
	checkSessionsEndEverywhere(admin, c.Nodes)

	b.do(chromedp.Navigate("http://" + addr + "/stripped"))
	b.logIn("admin")
	b.editAccess()
	b.logInAtProvider(home)

	b.do(chromedp.Navigate("http://" + addr + "/stripped/#/topic?name=orders&tab=consumers"))
	b.until(`/^billing\s+Empty\s+classic\s+0\s+3$/m.test(top.innerText)`)
	b.fits("consumers")
	b.sortByEveryColumn()
	c.Nodes[2].Kill()
	admin.await("GET /group?id=billing", "", `],"lag":-1,"lag_seconds":-1`)
	admin.await("GET /groups", "", `"lag":-1`)
	admin.await("GET /topics?q=orders", "", `"size_bytes":-1`)
	b.open("/group?id=billing")
	b.sees("Lag in records\n–", "The lag is unknown")
	b.fits("unknown-lag")

	c.Nodes[1].Kill()
	local := admin.at(c.Nodes[0]).logIn("admin")
	local.await("GET /session", "", `"local":true`)
	local.expect(200, "DELETE /session", "")
	local.expect(503, "GET /topics", "")
	admin.at(c.Nodes[0]).await("GET /session", "", `"user":"admin"`)
}

func checkSessionsEndEverywhere(admin consoleUser, nodes []*e2e.Node) {
	for _, end := range []func(app consoleUser){
		func(app consoleUser) { app.expect(200, "DELETE /session", "") },
		func(consoleUser) { admin.expect(200, "PATCH /users", `{"name":"app","password":"app-password"}`) },
		func(consoleUser) { admin.expect(200, "DELETE /users?name=app", "") },
	} {
		app := admin.logIn("app")
		for _, n := range nodes {
			app.at(n).expect(200, "GET /topics", "")
		}
		end(app)
		for _, n := range nodes {
			app.at(n).expect(401, "GET /topics", "")
		}
	}
}

// editAccess leaves the user ann with Read on orders.
func (b *browser) editAccess() {
	b.click("Access")
	b.click("Delete")
	b.click("Delete")
	b.sees("the one that you are logged in as")
	b.click("Cancel")
	b.click("Create user")
	b.enter("name", "bob")
	b.fits("create-user")
	b.click("Create")
	b.sees("Password of bob")
	b.click("Close")
	b.sees("payments-prod", "\nbob\t")
	b.fits("users")

	b.open("/access?tab=groups")
	b.sees("No members are stored")
	b.click("Add members")
	b.enter("group", " payments", "users", "bob \r\n\n"+hostileMarkup)
	b.fits("add-members")
	b.click("Add")
	b.sees("payments\tbob", hostileMarkup)
	b.fits("user-groups")
	b.click("Remove")
	b.click("Remove")
	b.lacks(hostileMarkup)

	b.click("ACLs")
	for _, topic := range []string{"orders", "archive"} {
		b.click("Add ACL")
		b.enter("principal", "User: ann ", "name", topic+" ")
		b.fits("add-acl")
		b.click("Add")
		b.sees(topic)
	}
	b.fits("edit-acls")
	b.click("Delete")
	b.click("Delete")
	b.lacks("archive")

	b.click("Quotas")
	b.click("Set quota")
	b.enter("user", "bob", "producer_byte_rate", "1000000")
	b.fits("set-quota")
	b.click("Save")
	b.click("Edit")
	b.enter("producer_byte_rate", "", "consumer_byte_rate", "2000")
	b.click("Save")
	b.sees("consumer_byte_rate 2,000")
	b.until(`!top.querySelector('table').innerText.includes('producer_byte_rate')`)
	b.sees("quota set producer_byte_rate=1000000 consumer_byte_rate=none --user bob")
	b.fits("edit-quotas")
}

func (b *browser) sortByEveryColumn() {
	for page, text := range map[string]string{"/topics": "Produced", "/topic?name=orders&tab=partitions": "Start offset",
		"/groups": "Coordinator", "/group?id=billing": "Lag in time", "/clients": "Software", "/access": "Credentials",
		"/access?tab=acls": "Pattern", "/access?tab=quotas": "Limits", "/access?tab=denials": "Reason"} {
		b.open(page)
		b.sees(text)
		b.until(`(all => {
			const next = all[all.findIndex(th => th.ariaSort) + 1];
			if (next && !next.clicked) next.clicked = !next.firstChild.click();
			return all.length > 0 && !next;
		})([...top.querySelectorAll('th:has(button)')])`)
	}
}

func (b *browser) logInAtProvider(home string) {
	b.do(chromedp.Navigate(home + "?code=c&state=s"))
	b.sees("was not started in this tab", "payments-prod")
	b.fits("sso")
	b.open("/topics")
	b.click("Log in with single sign-on")
	b.click("Sign in")
	b.sees("refused the login: access_denied")
	b.click("Log in with single sign-on")
	b.enter("login", "ann")
	b.click("Sign in")
	b.sees("ann", "orders")
	b.lacks("secret")
	b.until(`location.href === %s && document.title === 'Topics · payments-prod · Chronik'`, home+"#/topics")

	const login = `localStorage['chronik-login /kafka/']`
	for _, step := range [][2]string{{"orders", "3 records shown"}, {"Overview", "Your rights"}} {
		b.until(login + ` = JSON.stringify(window.old = {...JSON.parse(` + login + `), renewAt: 0})`)
		b.click(step[0])
		b.sees(step[1])
		b.until(`JSON.parse(` + login + `).token !== old.token`)
	}
	b.open("/access")
	b.sees("Not allowed")
	b.click("Log out")
	b.sees("single sign-on")
	b.until(login + ` = JSON.stringify(old)`)
	b.do(chromedp.Reload())
	b.sees("single sign-on")
}
