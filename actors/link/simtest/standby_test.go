//go:build e2e

package simtest

import (
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

func TestUpgradedSourceBecomesAStandby(t *testing.T) {
	a, b := newSites(t, 1)
	b.linkAsKafka()
	update := admincall.LinkUpdateRequest{Name: "l", Source: new(a.address())}
	b.promote(admincall.LinkPromoteRequest{QuietMs: 60_000})
	call(b, admincall.LinkUpdate, update)
	if b.status().Chronik {
		t.Fatal("the kind of fence changed during a promotion")
	}
	b.promote(admincall.LinkPromoteRequest{Cancel: true})
	b.outcome()
	call(b, admincall.LinkUpdate, update)
	b.promote(admincall.LinkPromoteRequest{Switchover: true, Reverse: new(b.address())})
	a.awaitCopy("t")
}

func TestSwitchoverNamesALinkToAnEarlierStandby(t *testing.T) {
	a, b := newSites(t, 1)
	a.command(message.CmdAlterLink, message.AlterLink{Name: "l",
		Create: &cluster.ClusterLink{Source: b.address(), SourceID: "earlier", Passive: true}})
	b.link()
	req := admincall.LinkPromoteRequest{Name: "l", Switchover: true, Reverse: new(b.address())}
	wantRefusal(b, admincall.LinkPromote, req, "link delete l`")
	call(a, admincall.LinkDelete, admincall.LinkName{Name: "l"})
	b.promote(req)
	a.awaitCopy("t")
}

func TestStandbyMirrorsWhatItDeletedAsPrimary(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("u", nil)
	b.link()
	b.awaitCopy("t")
	b.promote(admincall.LinkPromoteRequest{Force: true, NoFence: true})
	b.awaitState("u", cluster.Promoted)
	b.deleteTopic("u")
	a.link()
	call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
	a.awaitCopy("t")
	a.promote(admincall.LinkPromoteRequest{Switchover: true})
	a.write("u", "kept")
	b.awaitCopy("u")
}
