//go:build e2e

package simtest

import (
	"cmp"
	"fmt"
	"testing"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// TestTableWithSharedSchema: the user ops has all rights on the topic from most of a network, and none on the subject.
func TestTableWithSharedSchema(t *testing.T) {
	allow := func(user string, op acl.Operation, topic string) acl.ACL {
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: topic, Principal: "User:" + user,
			Host: acl.Wildcard, Operation: op, Permission: acl.Allow}
	}
	admin := func(user string) acl.ACL {
		a := allow(user, acl.Alter, acl.ClusterName)
		a.Resource = acl.Cluster
		return a
	}
	ops := allow("ops", acl.All, "t")
	ops.Host = "10.0.0.0/8"
	subnet := ops
	subnet.Host, subnet.Permission = "10.0.0.0/24", acl.Deny
	producer := []acl.ACL{allow("shop", acl.Write, "t"), allow("shop", acl.Describe, "com.R")}
	connect := []acl.ACL{allow("connect", acl.Write, "*")}
	for _, c := range []struct {
		name, subject             string
		acls                      []acl.ACL
		released, strict, decoded bool
	}{
		{name: "no producer may read it"},
		{name: "a denied subnet", acls: []acl.ACL{subnet}},
		{name: "a producer may read it", acls: producer, decoded: true},
		{name: "a writer of all topics", acls: connect, decoded: true},
		{name: "another topic's, with a writer of all topics", subject: "hr-value", acls: connect},
		{name: "another topic's, whose consumer writes", subject: "hr-value", decoded: true,
			acls: []acl.ACL{allow("shop", acl.Write, "t"), allow("shop", acl.Read, "hr")}},
		{name: "strict despite a producer", acls: producer, strict: true},
		{name: "an engine may read it", acls: []acl.ACL{allow("engine", acl.Read, "*")}},
		{name: "an administrator may read it", acls: []acl.ACL{allow("root", acl.All, "*"), admin("root")}},
		{name: "ops is an administrator", acls: []acl.ACL{admin("ops")}, decoded: true},
		{name: "a table of 0.4.0", released: true, decoded: true},
		{name: "strict with a table of 0.4.0", released: true, strict: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			level := cluster.Level6
			if c.released {
				level = cluster.Level5
			}
			w := newTableAtLevel(t, level)
			w.c.Nodes[0].Crash()
			actortest.SetOn(w.c.Nodes, "authorizer.class.name", config.StandardAuthorizer)
			actortest.SetOn(w.c.Nodes, "super.users", acl.Anonymous)
			actortest.SetOn(w.c.Nodes, "iceberg.schema.acls.strict", fmt.Sprint(c.strict))
			w.Boot()
			w.AwaitWritable()
			for _, a := range append([]acl.ACL{ops}, c.acls...) {
				actortest.Insist(w.c, actortest.CreateACLRequest(a), func() {})
				w.Await("the ACL", func() bool { return w.Newest().Rules().ACLs.Has(a) })
			}
			row := w.rowOf(actortest.Framed(w.registerField(cmp.Or(c.subject, "com.R"), `"int"`), "\x02"))
			if decoded := len(row.Leaves["a"]) > 0; decoded != c.decoded {
				t.Errorf("decoded is %v: %+v", decoded, row)
			}
		})
	}
}
