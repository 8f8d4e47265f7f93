//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

// splitRegistries promotes a standby whose primary is cut off. Both have version 1 of the subjects, with id 1.
func splitRegistries(t *testing.T, subjects ...string) (old, next side) {
	old, next = newClusters(t)
	old.registry("PUT", "/config", `{"compatibility":"NONE"}`)
	for _, subject := range subjects {
		old.register(subject, "int")
	}
	next.linkTo(old)
	next.expectSchema("/config", "NONE")
	next.RunFor(5 * time.Second)
	old.Separate(next.Cluster)
	call(next, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true})
	next.eventually("promoted", next.state)
	return old, next
}

func TestOldPrimaryMovesItsVersionsAside(t *testing.T) {
	a, b := splitRegistries(t, "t-value", "com.example.Order")
	a.produce()
	a.register("t-value", "long")
	a.register("t-value", "float")
	a.registry("DELETE", "/subjects/t-value/versions/3", "")
	a.register("com.example.Order", "double")
	b.register("t-value", "string")
	b.register("com.example.Order", "bytes")
	a.Net.Heal()
	a.linkTo(b)
	a.expectSchema("/subjects/t-value/versions/latest", "string")
	a.expectSchema("/subjects/com.example.Order/versions/latest", "bytes")
	a.expectSchema("/subjects/t-value/versions?deleted=true", "[1,2]")
	a.expectSchema("/subjects/t.diverged-1-value/versions", "[1,2]")
	a.expectSchema("/schemas/ids/2", "long")
	a.expectSchema("/schemas/ids/3", "float")
	a.expectSchema("/schemas/ids/4/subjects", `["com.example.Order.diverged"]`)
	a.expectSchema("/mode/t.diverged-1-value?defaultToGlobal=true", "READWRITE")

	b.registry("PUT", "/config", `{"compatibility":"FULL"}`)
	a.expectSchema("/config", "FULL")
	call(a, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true,
		Reverse: &cluster.LinkSource{Servers: a.Servers()}})
	a.eventually("promoted", a.state)
	b.expectSchema("/schemas/ids/2", "long")
}

func TestVersionsThatCannotMoveStay(t *testing.T) {
	a, b := splitRegistries(t, "t-value", "t-key", "own-value")
	a.must(kmsg.CreateTopics, 5, `{"TimeoutMillis":5000,"Topics":[{"Topic":"own","NumPartitions":1,"ReplicationFactor":3}]}`)
	a.register("own-value", "long")
	b.register("own-value", "string")

	a.register("t-value", "float")
	a.registry("POST", "/subjects/user/versions", `{"schema":"\"null\"","references":[{"name":"f","subject":"t-value","version":2}]}`)
	b.register("t-value", "bytes")

	a.register("t-key", "double")
	a.registry("PUT", "/mode/clash", `{"mode":"IMPORT"}`)
	a.registry("POST", "/subjects/clash/versions", `{"schema":"\"long\"","version":1,"id":500000}`)
	b.registry("PUT", "/schemas/next-id", `{"id":500000}`)
	b.register("t-key", "boolean")

	a.Net.Heal()
	a.linkTo(b)
	a.eventually("since schema 4 references it", a.status)
	a.eventually("id 500000 names another schema", a.status)
	a.eventually("subject:own-value", a.status)
	a.RunFor(15 * time.Second)
	for subject, want := range map[string]string{"own-value": "long", "t-value": "float", "t-key": "double"} {
		a.expectSchema("/subjects/"+subject+"/versions/2", want)
	}
	if all := a.registry("GET", "/subjects", ""); strings.Contains(all, "diverged") {
		t.Errorf("subjects: %s", all)
	}
}

func TestVersionsOfADrillMoveAside(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	b.linkTo(a)
	b.expectSchema("/subjects/t-value/versions", "[1]")
	b.RunFor(time.Second)
	b.registry("PUT", "/schemas/next-id", `{"id":100000}`) // as by the drill's promotion
	b.register("t-value", "long")
	a.register("t-value", "double")
	b.expectSchema("/subjects/t-value/versions/2", "double")
	b.expectSchema("/schemas/ids/100000/subjects", `["t.diverged-value"]`)
}

func TestMovedVersionsGetNoMoreReaders(t *testing.T) {
	a, b := newClusters(t)
	add := func(s side, pattern, name, permission string) {
		s.must(kmsg.CreateACLs, 2, `{"Creations":[{"ResourceType":"TOPIC","ResourceName":%q,"ResourcePatternType":%q,
			"Principal":"User:guest","Host":"*","Operation":"DESCRIBE","PermissionType":%q}]}`, name, pattern, permission)
	}
	add(b, "PREFIXED", "t.", "ALLOW")
	add(b, "LITERAL", "secret", "DENY")
	b.registry("PUT", "/schemas/next-id", `{"id":100000}`)
	b.register("t-value", "long")
	b.register("secret", "float")
	a.register("t-value", "int")
	a.register("secret", "double")
	b.linkTo(a)
	b.expectSchema("/schemas/ids/100000/subjects", `["t-diverged-value"]`)
	b.eventually("give the topic name secret.diverged the ACLs of secret", b.status)
	b.expectSchema("/subjects/secret/versions/1", "float")
	add(b, "LITERAL", "secret.diverged", "DENY")
	b.expectSchema("/schemas/ids/100001/subjects", `["secret.diverged"]`)
}

func TestOnlyCopyOfASchemaIsNotToBeDeleted(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	b.register("t-value", "long")
	b.registry("DELETE", "/subjects/t-value/versions/1", "")
	b.linkTo(a)
	b.eventually("id 1 names another schema", b.status)
}
