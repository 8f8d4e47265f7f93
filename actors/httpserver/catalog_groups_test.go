package httpserver

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

func TestCatalogFollowsMembers(t *testing.T) {
	r := startCatalog(t, true)
	r.addTable("t", 1)
	got, err := kadm.NewClient(r.kafka).CreateACLs(t.Context(), kadm.NewACLs().Topics("t").Operations(kadm.OpAll).
		Allow("Group:staff").AllowHosts("*").Deny("Group:guests").DenyHosts("*").ResourcePatternType(kadm.ACLPatternLiteral))
	check(t, err)
	check(t, got[0].Err)
	token := r.token(app, askToken)
	for _, c := range []struct {
		change admincall.AlterMembersRequest
		status int
		listed string
	}{
		{admincall.AlterMembersRequest{Group: "staff", Add: []string{"app"}}, 200, `"name":"t"`},
		{admincall.AlterMembersRequest{Group: "guests", Add: []string{"app"}}, 404, "[]"},
		{admincall.AlterMembersRequest{Group: "guests", Remove: []string{"app"}}, 200, `"name":"t"`},
		{admincall.AlterMembersRequest{Group: "staff", Remove: []string{"app"}}, 404, "[]"},
	} {
		_, err := extension.Do(t.Context(), r.kafka, admincall.AlterMembers, c.change)
		check(t, err)
		for _, login := range []string{app, token} {
			r.expect(login, "GET "+tables+"/t", c.status, "")
			r.expect(login, "GET "+tables, 200, c.listed)
		}
	}
}
