//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

func TestRevocationsReachAnOldPrimary(t *testing.T) {
	const rule = `"ResourcePatternType":"LITERAL","Principal":"User:ann","Host":"*","Operation":"ALTER","PermissionType":"ALLOW"`
	const rules = `{"%s":[{"ResourceType":"TOPIC","ResourceName":"t",` + rule +
		`},{"ResourceType":"CLUSTER","ResourceName":"kafka-cluster",` + rule + `}]}`
	user := `{"Upsertions":[{"Name":"%s","Mechanism":1,"Iterations":4096,"Salt":"c2FsdA==","SaltedPassword":"` +
		strings.Repeat("A", 43) + `="}]}`
	expect := func(s side, want string) {
		s.eventually(want, func() string {
			im := s.image()
			return fmt.Sprintf("%d ACLs, ann %d, late %d", len(im.Rules().ACLs.All()), len(im.Users.All()["ann"]), len(im.Users.All()["late"]))
		})
	}
	a, b := newClusters(t)
	a.must(kmsg.CreateACLs, 2, rules, "Creations")
	a.must(kmsg.AlterUserSCRAMCredentials, 0, user, "ann")
	b.linkTo(a)
	b.RunFor(5 * time.Second)
	expect(b, "2 ACLs, ann 1, late 0")
	a.Separate(b.Cluster)
	a.must(kmsg.AlterUserSCRAMCredentials, 0, user, "late")
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true})
	b.eventually("promoted", b.state)
	b.must(kmsg.DeleteACLs, 2, rules, "Filters")
	b.must(kmsg.AlterUserSCRAMCredentials, 0, `{"Deletions":[{"Name":"ann","Mechanism":1}]}`)
	a.Net.Heal()
	a.linkTo(b)
	expect(a, "1 ACLs, ann 0, late 1")
}

func TestSchemaConflictDelaysTheFence(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	b.register("t-value", "long")
	b.linkTo(a)
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true,
		Reverse: &cluster.LinkSource{Servers: b.Servers()}})
	b.eventually("checklist item subject:t-value", b.status)
	if m := a.image().Topics["t"].Mirror; m != nil {
		t.Errorf("the primary was fenced: %+v", m)
	}
}
