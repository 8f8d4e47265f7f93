//go:build e2e

package wire

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestLogDirsAndResources checks that replicas can be moved only to the existing log directory, and that the
// resources with configs are listed.
func TestLogDirsAndResources(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "here", 2, 1, nil)
	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	for dir, want := range map[string]*kerr.Error{"/nowhere": kerr.LogDirNotFound, n.Dir: nil} {
		req := kmsg.NewPtrAlterReplicaLogDirsRequest()
		d := kmsg.NewAlterReplicaLogDirsRequestDir()
		d.Dir = dir
		d.Topics = []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "here", Partitions: []int32{0, 1}}}
		req.Dirs = append(req.Dirs, d)
		resp, err := cl.Request(e2e.Within(t), req)
		if err != nil {
			t.Fatal(err)
		}
		topics := resp.(*kmsg.AlterReplicaLogDirsResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 2 {
			t.Fatalf("%+v", topics)
		}
		for _, p := range topics[0].Partitions {
			e2e.Expect(t, "a move to "+dir, p.ErrorCode, want)
		}
	}
	resp, err := kmsg.NewPtrListConfigResourcesRequest().RequestWith(e2e.Within(t), cl)
	if err != nil || resp.ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	found := map[int8][]string{}
	for _, r := range resp.ConfigResources {
		found[r.Type] = append(found[r.Type], r.Name)
	}
	if len(found[2]) != 1 || found[2][0] != "here" || len(found[4]) != 1 || found[4][0] != "1" {
		t.Errorf("resources with configs are %v", found)
	}
}

// TestNoACLs checks that requests to list or create ACLs are refused because ACLs are disabled.
func TestNoACLs(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	n := e2e.StartStandalone(t)
	adm := kadm.NewClient(e2e.Client(t, []string{n.Addr}))
	defer adm.Close()
	acls := kadm.NewACLs().Topics("here").Allow("User:x").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	created, err := adm.CreateACLs(e2e.Within(t), acls)
	if err != nil || len(created) != 1 || !errors.Is(created[0].Err, kerr.SecurityDisabled) {
		t.Errorf("created: %v, %v", created, err)
	}
	described, err := adm.DescribeACLs(e2e.Within(t), acls)
	if err != nil || len(described) != 1 || !errors.Is(described[0].Err, kerr.SecurityDisabled) {
		t.Errorf("described: %v, %v", described, err)
	}
	deleted, err := adm.DeleteACLs(e2e.Within(t), acls)
	if err != nil || len(deleted) != 1 || !errors.Is(deleted[0].Err, kerr.SecurityDisabled) {
		t.Errorf("deleted: %v, %v", deleted, err)
	}
}
