//go:build e2e

package console

import (
	"fmt"
	"testing"

	"chronik/protocol/acl"
)

func TestMembersCannotLockThemselvesOut(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	rule := func(permission, group string) string {
		return fmt.Sprintf(`{"principal":"Group:%s","patternType":"Literal","permission":%q,"operation":"Alter",`+
			`"resourceType":"Cluster","name":"kafka-cluster","host":"*"}`, group, permission)
	}
	const ops, banned = `{"group":"ops","users":["app","ann"]}`, `{"group":"banned","users":["app"]}`
	app := r.as("app")
	app.expect(403, "GET /user-groups", "")
	app.expect(403, "POST /user-groups/add", ops)
	r.expect(400, "POST /user-groups/add", `{"group":"ops","users":[]}`)
	r.expect(400, "POST /user-groups/add", `{"group":"Group:ops","users":["app"]}`)
	equal(t, "warning", r.expect(200, "POST /acls", rule("Allow", "ops")), "{}\n")
	r.expect(200, "POST /acls", rule("Deny", "banned"))
	r.expect(200, "POST /user-groups/add", ops)

	app.expect(409, "POST /user-groups/remove", ops)
	app.expect(409, "POST /user-groups/add", banned)
	app.expect(200, "POST /user-groups/remove", `{"group":"ops","users":["ann"]}`)
	members := fetch[memberList](app, "GET /user-groups", "").Items
	equal(t, "members", fmt.Sprint(members), fmt.Sprint([]acl.Member{{Group: "ops", User: "app"}}))

	r.expect(200, "POST /user-groups/add", banned)
	app.expect(403, "POST /user-groups/remove", banned)
	equal(t, "deciding group", fetch[list[denialRow]](r, "GET /denials?q=Group:banned", "").Items[0].Rule.Principal, "Group:banned")
}
