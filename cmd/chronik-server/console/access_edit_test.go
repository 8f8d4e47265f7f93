//go:build e2e

package console

import (
	"fmt"
	"strings"
	"testing"
)

func TestEditingAccess(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	rule := func(permission, operation, resource, name, host string) string {
		return fmt.Sprintf(`{"principal":"User:app","patternType":"Literal","permission":%q,"operation":%q,`+
			`"resourceType":%q,"name":%q,"host":%q}`, permission, operation, resource, name, host)
	}
	alter, app := rule("Allow", "Alter", "Cluster", "kafka-cluster", "*"), r.as("app")
	const limit = `{"parts":{"user":null},"set":{"producer_byte_rate":1000000}}`
	for request, body := range map[string]string{"POST /acls": alter, "POST /acls/delete": alter, "PATCH /quotas": limit,
		"POST /users": `{"name":"x"}`, "PATCH /users": `{"name":"app","password":"x"}`, "DELETE /users?name=app": ""} {
		app.expect(403, request, body)
	}

	r.expect(409, "POST /users", `{"name":"app"}`)
	r.expect(404, "PATCH /users", `{"name":"absent"}`)
	r.expect(400, "DELETE /users", "")
	generated := fetch[userPassword](r, "POST /users", `{"name":"new"}`).Password
	r.expect(200, "POST /session", `{"user":"new","password":"`+generated+`"}`)

	for _, slip := range []string{"{}", rule("Allow", "Read", "Topic", "a*", "*"), rule("Allow", "Write", "Group", "g", "*"),
		rule("Allow", "Read", "Topic", "a", "app.test")} {
		r.expect(400, "POST /acls", slip)
	}
	r.expect(200, "POST /acls", alter)
	nobody := strings.Replace(alter, "User:", "user:", 1)
	r.says(200, "POST /acls", nobody, `"warning":`)
	r.expect(200, "POST /acls/delete", nobody)
	r.expect(400, "POST /acls/delete", rule("Any", "Any", "Cluster", "kafka-cluster", "*"))
	app.expect(409, "DELETE /users?name=app", "")
	app.expect(400, "PATCH /users", `{"name":"app"}`)
	app.expect(409, "POST /acls/delete", alter)
	app.expect(409, "POST /acls", rule("Deny", "All", "Cluster", "kafka-cluster", "*"))
	r.expect(200, "POST /acls/delete", alter)
	r.expect(404, "POST /acls/delete", alter)

	for _, parts := range []string{`{}`, `{"user":"User:app"}`, `{"group":"g"}`, `{"ip":null}`} {
		r.expect(400, "PATCH /quotas", `{"parts":`+parts+`,"set":{"producer_byte_rate":1}}`)
	}
	r.expect(200, "PATCH /quotas", limit)
	equal(t, "quotas", fmt.Sprint(fetch[list[quotaRow]](r, "GET /quotas", "").Items),
		"[{user=<default> map[user:<nil>] map[producer_byte_rate:1e+06]}]")
	r.expect(200, "PATCH /quotas", `{"parts":{"user":null},"delete":["producer_byte_rate"]}`)
	equal(t, "quotas", fetch[list[quotaRow]](r, "GET /quotas", "").Total, 0)
}
