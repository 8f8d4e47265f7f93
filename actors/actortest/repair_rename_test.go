//go:build e2e

package actortest

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/wal/verify"
)

func TestRepairOfRenamedTopic(t *testing.T) {
	r := newRepairScript(t, false, nil)
	r.send("a", "lost", nil)
	r.send("b", "kept", nil)
	r.n.ask(t, message.CmdAlterLink, message.AlterLink{Mirrors: []message.MirrorChange{{Topic: "t",
		StoredAs: r.n.View().Image().Topics["t"].ID, Mirror: cluster.Mirror{State: cluster.Fenced, DivergedFrom: "t"}}}})
	r.Await("the rename", func() bool { return r.n.View().Image().Topics["t.diverged-1"] != nil })
	r.nextFile()
	r.n.CrashKeeping(1)
	r.corruptBatches("data/", func(h *batch.Header) bool { return h.BaseOffset == 0 })
	if plan := r.repair(r.n.Disk, func() {}); !plan.Needed {
		t.Fatal(plan.Report())
	}
	report, err := verify.Verify(r.n.Disk, "data", nil)
	r.must(err)
	if report.Damaged() {
		t.Errorf("after the repair: %v", report.Problems)
	}
}
