package broker

import (
	"io"
	"strings"
	"testing"

	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
)

// The first node of a cluster that has grown since would otherwise form a second, open one after losing its disk.
func TestLockedOutNodeFormsNoCluster(t *testing.T) {
	for cause, waits := range map[error]bool{env.ErrUnexpectedTLS: true, peerlink.ErrWrongSecret: true, io.EOF: false} {
		f := newFixture(t)
		f.settings.Bootstrap = true
		(&strangers{life: &f.life, peers: f.peers}).strangerGone(&peerlink.Gone{Err: &env.HandshakeError{Err: cause}})
		f.life.ticks = founderTicks
		fm, why := f.formation(), f.peers.waitsFor()
		if formed := fm.tryForm(f); formed == waits || strings.Contains(why, "cluster.secret") != waits {
			t.Errorf("%v: formed %v, status %q", cause, formed, why)
		}
		f.life.ticks = f.peers.lockout.until
		if waits && !fm.tryForm(f) {
			t.Errorf("%v: one stray connection blocks the node for ever", cause)
		}
	}
}

func TestMissingSecretIsAWarning(t *testing.T) {
	for cause, want := range map[error]string{env.ErrUnexpectedTLS: `level=WARN msg="cannot form or join`, io.EOF: `level=INFO msg="waiting`} {
		f := newFixture(t)
		f.life.ticks = 10
		f.peers.lockout.note(cause, f.life.ticks)
		f.peers.logWaiting()
		if !strings.Contains(f.logged.String(), want) {
			t.Errorf("%v: %s", cause, &f.logged)
		}
	}
}

func TestOnlyAMemberHasStaleMetadata(t *testing.T) {
	for formed, want := range map[bool]string{true: "possibly stale metadata", false: "not in a cluster yet"} {
		f := newFixture(t)
		f.life.formed = formed
		c := &clients{life: &f.life, log: f.Node.Env.Log, auth: &auth.Service{Listeners: make([]*auth.Listener, 1)}}
		c.logStale("waiting")
		if !strings.Contains(f.logged.String(), want) {
			t.Errorf("formed %v: %s", formed, &f.logged)
		}
	}
}

func TestWhichSecretIsStored(t *testing.T) {
	for _, c := range []struct {
		own            bool
		previous, want string
	}{{want: "new"}, {previous: "old", want: "old"}, {own: true}} {
		f := newFixture(t)
		p := f.provisioning()
		f.settings.ClusterSecret = "old"
		f.must(p.enroll(f, p.joinedEnrollment(&cluster.Security{OwnSecret: c.own})))
		f.settings.ClusterSecret, f.settings.PreviousClusterSecret = "new", c.previous
		p.followRotation()
		restarted, err := auth.Open(f.Node.Env, &f.settings)
		f.must(err)
		if e := restarted.Enrollment(); e.Secret != c.want || !e.Required {
			t.Errorf("%+v: stored %+v", c, e)
		}
	}
}

func TestControllersAreNeverLeftWithoutTheSecret(t *testing.T) {
	f := newFixture(t)
	p := f.provisioning()
	f.life.current = true
	for _, c := range []struct {
		level     cluster.FeatureLevel
		knows, ok bool
	}{{cluster.Level4, true, false}, {cluster.Level5, false, false}, {cluster.Level5, true, true}} {
		f.Node.View.Publish(&cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: int16(c.level)},
			Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, ControllerOnly: true}}})
		if why := p.obstacle(&provision.Request{KnowsControllers: c.knows}); (why == "") != c.ok {
			t.Errorf("%+v: obstacle %q", c, why)
		}
	}
}
