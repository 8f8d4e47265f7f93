//go:build e2e

package actortest

import (
	"testing"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

func TestLostGroupsClaimIsReported(t *testing.T) {
	u := newUnequal(t, 3)
	nodes := u.c.Nodes
	SetOn(nodes, config.KeyGroupsClaim, "groups")
	u.begin(nil)
	deny := message.AlterACLs{Create: []acl.ACL{{Resource: acl.Topic, Pattern: acl.Literal, Name: "t", Principal: "Group:guests",
		Host: acl.Wildcard, Operation: acl.Read, Permission: acl.Deny}}}
	alter := func(c message.AlterACLs) {
		nodes[0].ask(t, message.CmdAlterACLs, c)
		u.Await("the ACLs", func() bool { return len(u.Newest().Rules().ACLs.All()) == len(c.Create) })
	}
	alter(deny)
	loseClaim := func() (setting string) {
		for _, n := range nodes {
			delete(n.Settings.Kafka, config.KeyGroupsClaim)
		}
		u.restart(nodes...)
		return u.advised(health.GroupsClaimMissing, "applies to all OAuth logins", remedy.AlignSetting)[0]
	}
	SetOn(nodes, loseClaim(), "groups")
	u.restart(nodes...)
	u.awaitNo(health.GroupsClaimMissing)

	loseClaim()
	alter(message.AlterACLs{Delete: []acl.Filter{{Resource: acl.Topic, Pattern: acl.Literal,
		Operation: acl.Read, Permission: acl.Deny}}})
	alter(deny)
	u.awaitNo(health.GroupsClaimMissing)
	if u.Newest().TokenGroups {
		t.Error("tokens still have groups")
	}
}
