//go:build e2e

package actortest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// putBackMajority starts nodes 1 and 2 from copies by whose retention the records have expired. Node 3, which knows
// that they must be kept, is down.
func putBackMajority(t *testing.T) unequal {
	u := newUnequal(t, 3)
	SetOn(u.c.Nodes, "autopilot.dead.node.timeout.ms", "60000")
	SetOn(u.c.Nodes, "authorizer.class.name", config.StandardAuthorizer)
	SetOn(u.c.Nodes, "super.users", "User:ANONYMOUS")
	u.begin(map[string]string{"retention.ms": "20000"})
	u.Send("t", Epoch.Add(u.c.Now))
	u.c.RunFor(time.Second)
	copies := []*memfs.Mem{u.node("1").CopyDisk(), u.node("2").CopyDisk()}
	u.node("3").ask(t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: 2, Name: "t", Ops: []message.AlterConfig{{Key: "retention.ms", Value: new("-1")}}}}})
	u.c.RunFor(25 * time.Second)
	u.c.OnEvent = nil // the invariants do not allow two histories
	for _, n := range u.c.Nodes {
		n.Crash()
	}
	for i, disk := range copies {
		u.c.Nodes[i].RollBack(disk)
	}
	u.restart(u.c.Nodes[:2]...)
	u.c.RunFor(10 * time.Second)
	u.keptUnder(u.node("1"))
	return u
}

func TestAssentIsAwaitedFromEveryMember(t *testing.T) {
	u := putBackMajority(t)
	u.node(u.advised(health.RetentionPaused, "node 3 may have newer metadata", remedy.StartNode)[0]).Start()
	u.Await("the objection", func() bool { return u.node("1").View().LeaderOutdated.Load() })
	u.c.RunFor(15 * time.Second)
	for _, c := range u.findings(health.RetentionPaused) {
		if !strings.Contains(c.Problem, "leader is outdated") {
			t.Errorf("despite the objection: %+v", c)
		}
	}
	u.c.RunFor(55 * time.Second)
	if !u.node("1").hasStaleACLs() || !u.node("2").hasStaleACLs() {
		t.Error("a majority that was put back confirms its ACLs")
	}
	u.keptUnder(u.node("1"))
}

func TestAssentOfADeadNodeIsNotAwaitedForEver(t *testing.T) {
	u := putBackMajority(t)
	u.awaitExpiry()
	u.awaitNo(health.RetentionPaused)
}

// The other voters have run all along, so they have all that was committed.
func TestAssentOutlastsTheLeader(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	u.c.RunFor(10 * time.Second)
	u.c.Nodes[u.node("1").View().Leader(wal.MetaGroup).Leader-1].Crash()
	paused := func(n *Node) bool { return n.Alive() && n.Handle.Node.Expiry().Paused }
	if u.c.RunUntil(40*time.Second, func() bool { return slices.ContainsFunc(u.c.Nodes, paused) }) {
		t.Error("expiry has paused")
	}
}

func (n *Node) objectorMarks() []string {
	return slices.DeleteFunc(n.Disk.Names(), func(name string) bool { return !strings.Contains(name, "objector") })
}

func (n *Node) forgetObjections(t *testing.T) {
	n.Crash()
	n.Disk.Before = nil
	if err := errors.Join(n.Disk.Remove(n.objectorMarks()[0]), n.Disk.SyncDir("data")); err != nil {
		t.Fatal(err)
	}
}

// The controller remembers an objection by itself. One that has not heard it is told by the brokers.
func TestAssentObjectionIsStored(t *testing.T) {
	o := newOutdating(t, 1, 1)
	behind, intact := o.brokers[:2], o.brokers[2]
	for _, n := range behind {
		n.Crash()
	}
	o.set("log.retention.ms", "-1")
	o.RunFor(time.Second)
	intact.Crash()
	o.swapDisks(o.copies)
	for _, n := range behind {
		n.Start()
	}
	o.RunFor(4 * time.Second)
	intact.Start()
	o.await("the objection", func() bool { return o.reports(health.MetadataDiverged) })
	o.RunFor(time.Second)
	if !intact.Handle.Node.Expiry().Paused {
		t.Error("the objector expires data")
	}
	intact.Crash()
	expires := func() bool {
		return slices.ContainsFunc(behind, func(n *Node) bool { return n.Alive() && !n.Handle.Node.Expiry().Paused })
	}
	for _, heard := range []bool{true, false} {
		for _, n := range behind {
			n.Crash()
		}
		if !heard {
			o.controllers[0].forgetObjections(t)
		}
		o.swapDisks(nil)
		o.RunFor(5 * time.Second)
		if o.reports(health.MetadataDiverged) != heard {
			t.Errorf("the controller knows of the objection: %v", !heard)
		}
		for _, n := range behind {
			n.Start()
		}
		if o.RunUntil(deadTimeout+10*time.Second, expires) || !o.reports(health.MetadataDiverged) {
			t.Fatalf("heard %v: the objection is forgotten", heard)
		}
	}
	intact.Disk = memfs.NewMem()
	intact.Start()
	o.await("expiry", expires)
	o.RunFor(5 * time.Second)
	for _, n := range o.Nodes {
		if len(n.objectorMarks()) > 0 {
			t.Errorf("node %d still has a mark", n.ID)
		}
	}
}

// The only node with newer metadata has joined after the copy was taken, so the leader sends it nothing to object to.
func TestAssentOfALaterMember(t *testing.T) {
	u := newUnequal(t, 4)
	founders := u.c.Nodes[:3]
	u.restart(founders...)
	u.c.RunFor(5 * time.Second)
	var copies []*memfs.Mem
	for _, n := range founders {
		copies = append(copies, n.CopyDisk())
	}
	u.restart(u.node("4"))
	u.Await("the join", func() bool { return len(u.Newest().Nodes) == 4 })
	u.c.RunFor(3 * time.Second)
	u.c.OnEvent = nil
	for i, n := range founders {
		n.Crash()
		n.RollBack(copies[i])
	}
	u.restart(founders...)
	u.advised(health.MetadataDiverged, "lacks the registration", remedy.RecoverQuorum)
	u.c.RunFor(300 * time.Millisecond)
	for _, n := range founders {
		if !n.Handle.Node.Expiry().Paused {
			t.Errorf("node %d expires data", n.ID)
		}
	}
}

func TestRestoreKeepsThePauseAfterARepair(t *testing.T) {
	l := &lostCluster{lossClients: newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)}
	u := unequal{l.lossClients}
	u.begin(map[string]string{"retention.ms": "3600000"})
	u.markRepaired(u.node("1"))
	u.Send("t", Epoch.Add(-aMonth))
	l.idle = l.TakePoint()

	w := unequal{l.successor(1, l.idle)}
	SetOn(w.c.Nodes, "log.retention.check.interval.ms", "200")
	for range 2 {
		w.RestartAll()
		w.expectOffsets("t", 0)
	}
	subject := w.advised(health.RetentionPaused, "repair of a former node", remedy.ConfirmExpiry)[0]
	w.confirm(w.node("1"), subject)
	w.awaitExpiry()
	w.awaitNo(health.RetentionPaused)
}

func TestSettingsStayInDoubtWithoutTheRepairedNode(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	repaired := u.node("1")
	u.markRepaired(repaired)
	u.Send("t", Epoch.Add(-aMonth))
	repaired.Crash()
	repaired.Disk = memfs.NewMem()
	u.restart(repaired)
	subject := u.advised(health.RetentionPaused, "repair of a former node", remedy.ConfirmExpiry)[0]
	u.keptUnder(u.node("2"))
	u.confirm(repaired, subject)
	u.awaitExpiry()
}

// The operator recovers a node that is behind, although the other two are healthy.
func TestAssentOfAMajorityKeepsClientsServed(t *testing.T) {
	u := newUnequal(t, 3)
	SetOn(u.c.Nodes, "authorizer.class.name", config.StandardAuthorizer)
	u.begin(nil)
	healthy, forked := u.c.Nodes[:2], u.node("3")
	forked.Crash()
	u.c.RunFor(5 * time.Second)
	healthy[0].ask(t, message.CmdAllocateProducer, message.AllocateProducers{})
	u.c.RunFor(time.Second)
	u.c.OnEvent = nil
	staysServed := func(when string) {
		t.Helper()
		if u.c.RunUntil(35*time.Second, func() bool { return slices.ContainsFunc(healthy, (*Node).hasStaleACLs) }) {
			t.Fatalf("%s, clients are locked out", when)
		}
		if !healthy[0].Handle.Node.Expiry().Paused {
			t.Errorf("%s, data expires", when)
		}
	}
	forked.recoverQuorum(t)
	staysServed("while the objector runs")
	forked.Crash()
	u.restart(healthy...)
	u.c.RunFor(5 * time.Second)
	staysServed("after a restart without the objector")

	n := u.node(u.advised(health.MetadataDiverged, "node 3, now unreachable", remedy.ReplaceDisk)[0])
	n.Disk = memfs.NewMem()
	n.Start()
	u.awaitNo(health.MetadataDiverged)
	u.Await("expiry", func() bool { return !healthy[0].Handle.Node.Expiry().Paused })
}

func (n *Node) hasStaleACLs() bool {
	return !n.View().Fresh(n.Handle.Node.Env.Clock.Monotonic(), 30*time.Second)
}
