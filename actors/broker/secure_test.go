package broker

import (
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/access/auth"
	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/provision"
)

func (f *fixture) provisioning() *provisioning {
	f.must(f.Node.Env.FS.MkdirAll("data"))
	service, err := auth.Open(f.Node.Env, &f.settings)
	f.must(err)
	f.Node.View.Publish(&cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: int16(cluster.Level2)}})
	return &provisioning{node: f.Node, settings: &f.settings, log: f.Node.Env.Log, life: &f.life, auth: service,
		peers: f.peers}
}

func TestProvisioningSteps(t *testing.T) {
	f := newFixture(t)
	p, secret := f.provisioning(), strings.Repeat("s", provision.MinSecret)
	f.connect(message.PeerUp{Node: 2})
	var status provision.Status
	reconfigured, rekeyed := 0, 0
	run := func(step provision.Step, secret string, done provision.Step, refusal string) {
		t.Helper()
		m := &message.Provision{ReplyTo: message.ReplyTo{PID: f.Self()}, Request: provision.Request{Step: step}}
		if secret != "" {
			var err error
			m.Request.Sealed, err = provision.Seal(status.PublicKey, step, []byte(secret))
			f.must(err)
		}
		p.provision(f, m, func(actor.Context) { reconfigured++ })
		if _, ok := f.Mail[0].(*peerlink.Rekey); ok {
			rekeyed++
		}
		status = stage.Sent[message.ProvisionReply](f.Stage).Status
		if status.Done != done || (status.Error == "") != (refusal == "") || !strings.Contains(status.Error, refusal) {
			t.Fatalf("%s: at %q with error %q, want %q and %q", step, status.Done, status.Error, done, refusal)
		}
	}
	run(provision.Describe, "", provision.Describe, "")
	run(provision.Enroll, secret, provision.Describe, "not caught up")
	f.life.current = true
	run(provision.Require, "", provision.Describe, "out of order")
	run(provision.Enroll, "short", provision.Describe, "fewer than")
	run(provision.Enroll, secret, provision.Enroll, "")
	run(provision.Enroll, secret, provision.Enroll, "")
	run(provision.Enroll, secret+"2", provision.Enroll, "another cluster secret")
	run(provision.Enable, "{}", provision.Enroll, "out of order")
	run(provision.Require, "", provision.Require, "")
	if reconfigured != 1 || rekeyed != 2 || f.peers.secret != secret || p.secretOptional() {
		t.Errorf("reconfigured %d times, rekeyed %d times, secret %q", reconfigured, rekeyed, f.peers.secret)
	}
}

func TestGuardedNodeAuthorizesUntilItIsCurrent(t *testing.T) {
	f := newFixture(t)
	p := f.provisioning()
	f.must(p.enroll(f, auth.Enrollment{Secret: "secret", Required: true}))
	for _, f.life.current = range []bool{false, true} {
		if got := p.withSecurity(config.Default(), &cluster.Image{}).Access.Authorize; got == f.life.current {
			t.Errorf("current %v: authorizes %v", f.life.current, got)
		}
	}
}
