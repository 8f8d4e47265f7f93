package metadata

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
	"chronik/wal"
)

func topicACL(name string, p acl.Permission) acl.ACL {
	return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: name, Principal: "User:a", Host: "*",
		Operation: acl.Read, Permission: p}
}

func permissionFilter(p acl.Permission) []acl.Filter {
	return []acl.Filter{{Resource: acl.AnyResource, Pattern: acl.AnyPattern, Operation: acl.AnyOperation, Permission: p}}
}

func newLevel2Leader(t *testing.T) *leader {
	l := newLeader(t, 1)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: 2}
	return l
}

func TestAccessNeedsLevel2(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 1)
	out := l.run(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{topicACL("t", acl.Allow)}})
	if out.code != kerror.UnsupportedVersion || len(l.log) > 0 {
		t.Errorf("%v, %d entries", out.code, len(l.log))
	}
}

func TestAccessSurvivesSnapshot(t *testing.T) {
	t.Parallel()
	l := newLevel2Leader(t)
	deny, user := topicACL("t", acl.Deny), quota.Entity{User: quota.Default, ClientID: quota.Named("")}
	l.run(message.CmdAlterACLs, message.AlterACLs{Create: []acl.ACL{topicACL("t", acl.Allow), deny},
		Observe: &message.Observe{Principal: "User:old", Now: 1, Until: 5}})
	l.run(message.CmdAlterACLs, message.AlterACLs{Delete: permissionFilter(acl.Allow),
		Observe: &message.Observe{Principal: "User:new", Now: 5, Until: 9}})
	l.run(message.CmdAlterQuotas, message.AlterQuotas{Changes: []message.QuotaChange{
		{Entity: user, Set: map[string]float64{quota.Produce: 1, quota.Consume: 2}}}})
	l.run(message.CmdAlterQuotas, message.AlterQuotas{Changes: []message.QuotaChange{
		{Entity: user, Remove: []string{quota.Produce}}}})

	want := &cluster.Access{ACLs: (*acl.Set)(nil).With(deny), Observed: map[string]int64{"User:new": 9},
		Quotas: quota.Set{user: {quota.Consume: 2}}}
	s, err := decodeSnapshot(makeSnapshot(l.image, wal.Position{Index: 9, Term: 1}, &pb.ConfState{}).encode())
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(l.image.Access, want) || !reflect.DeepEqual(s.image().Access, want) {
		t.Errorf("applied %+v, restored %+v", l.image.Access, s.image().Access)
	}
}

func TestACLLimits(t *testing.T) {
	t.Parallel()
	var many []acl.ACL
	for i := range maxACLs - 1 {
		many = append(many, topicACL(strconv.Itoa(1e6+i), acl.Allow))
	}
	have := (*acl.Set)(nil).With(many...)
	var r accessRecord
	results := createACLs(have, []acl.ACL{topicACL("last", acl.Allow), topicACL("more", acl.Allow), many[0]}, nil, &r)
	codes := []kerror.Code{results[0].Code, results[1].Code, results[2].Code}
	if !slices.Equal(codes, []kerror.Code{kerror.None, kerror.PolicyViolation, kerror.None}) || len(r.Add) != 1 {
		t.Errorf("%v, added %v", codes, r.Add)
	}
	if _, err := deleteACLs(have, permissionFilter(acl.Allow), &r); err == nil {
		t.Error("one command deleted all ACLs")
	}
	if _, err := deleteACLs(have, slices.Repeat(permissionFilter(acl.Deny), 1000), &accessRecord{}); err == nil {
		t.Error("one command scanned all ACLs a thousand times")
	}
}
