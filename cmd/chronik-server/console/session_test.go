//go:build e2e

package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"chronik/actors/httpserver/ticket"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// pass moves the clock of the sessions.
func (r *rig) pass(d time.Duration) {
	now := r.console.now().Add(d)
	r.console.now = func() time.Time { return now }
}

// as returns a rig with a new session on the same node.
func (r *rig) as(user string) *rig {
	other := *r
	other.header = http.Header{}
	other.logIn(user)
	return &other
}

// startWithUsers returns a session of the super user admin. There is also the user app.
func startWithUsers(t *testing.T) *rig {
	r := start(t, config.Settings{Kafka: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN", "super.users": "User:admin",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_admin="admin-password";`,
		"authorizer.class.name":                               config.StandardAuthorizer, "connection.failed.authentication.delay.ms": "1"}}).as("admin")
	r.expect(200, "POST /users", `{"name":"app","password":"app-password"}`)
	return r
}

func TestWhatEndsASession(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	ends := func(what string, end func(app *rig)) {
		t.Helper()
		app := r.as("app")
		app.expect(200, "GET /topics", "")
		end(app)
		equal(t, "user after "+what, fetch[sessionView](app, "GET /session", "").User, "")
		equal(t, "cluster id after "+what, fetch[sessionView](app, "GET /session", "").ClusterName, "")
		app.expect(401, "GET /topics", "")
	}
	ends("logout", func(app *rig) { app.expect(200, "DELETE /session", "") })
	ends("logout at a node whose clock is ahead", func(app *rig) {
		r.pass(time.Hour)
		app.expect(200, "DELETE /session", "")
		r.pass(-time.Hour)
	})
	ends("a new password", func(*rig) { r.expect(200, "PATCH /users", `{"name":"app","password":"app-password"}`) })
	ends("deletion", func(*rig) {
		r.expect(200, "DELETE /users?name=app", "")
		r.expect(200, "POST /users", `{"name":"app","password":"app-password"}`)
	})
	ends("user logout", func(*rig) {
		cl := r.client(credential{user: "admin", secret: "admin-password", mechanism: sasl.Plain})
		_, missed, err := admin.New(cl).Users.LogOut(t.Context(), "app")
		check(t, err)
		equal(t, "missed nodes", len(missed), 0)
	})
	ends("a changed token", func(app *rig) { app.header.Set("Authorization", app.header.Get("Authorization")+"AAAA") })
	r.expect(200, "GET /users", "")
	ends("idling", func(*rig) { r.pass(sessionIdle + extendEvery) })
	ends("a long day", func(app *rig) {
		for range sessionAge / sessionIdle {
			app.expect(200, "GET /topics", "")
			r.pass(sessionIdle)
		}
	})
}

func FuzzOpenTicket(f *testing.F) {
	key := make([]byte, 32)
	token, err := ticket.Ticket{Secret: "s"}.Seal("ID", key, forRenewal)
	check(f, err)
	f.Add(token)
	f.Add("_")
	f.Fuzz(func(t *testing.T, token string) {
		_, ok := ticket.Open(token, key, forRequests)
		equal(t, "a token that was not issued for requests opens", ok, false)
	})
}

func TestOutsideRegistryNeedsACurrentPassword(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	operator := r.call(credential{user: "admin", secret: "admin-password", mechanism: sasl.Plain}).admin
	register(t, operator.Schemas.Registry(), "s", "AVRO", orderV1)
	r.serveRegistry(operator)
	r.expect(200, "GET /subject?name=s", "")

	// The session is from before a change of the password in sasl.jaas.config.
	s, err := r.console.findSession(strings.TrimPrefix(r.header.Get("Authorization"), "Bearer "), forRequests)
	check(t, err)
	s.secret = "former-password"
	login, err := s.issue(ticket.PasswordStamp(r.console.Node.View.Image(), s.user), "", r.console.now(), s.expires)
	check(t, err)
	r.header.Set("Authorization", "Bearer "+login.Token)
	r.expect(401, "GET /subject?name=s", "")
}
