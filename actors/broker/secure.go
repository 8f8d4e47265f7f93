package broker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/auth"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
)

// provisioning is a node's part of `cluster secure`; package provision describes the steps.
type provisioning struct {
	key     *provision.Key    // nil until the command first asks
	applied *cluster.Security // what the listeners follow
}

// withSecurity turns ACLs on in a new configuration, if the cluster is secured or may be.
func (b *Broker) withSecurity(cfg *config.Broker, im *cluster.Image) *config.Broker {
	a := &cfg.Access
	a.Securing = b.auth.Enrollment() != nil
	a.Authorize = a.Authorize || im.Security != nil || b.auth.Guarded() && !b.current
	if sec := im.Security; sec != nil {
		if admin := "User:" + sec.Administrator; !a.Policy.Super(admin) {
			a.Policy.SuperUsers = append(slices.Clone(a.Policy.SuperUsers), admin)
		}
		if a.Policy.Migrating = ""; !sec.Closed {
			a.Policy.Migrating = acl.Anonymous
		}
	}
	return cfg
}

// followSecurity applies an image to the ports. The configuration must have been made from the same image.
func (b *Broker) followSecurity(ctx actor.Context, im *cluster.Image) {
	p := &b.provisioning
	if im.Security == nil || im.Security == p.applied {
		return
	}
	if err := b.auth.Secure(ctx, im.Security); err != nil {
		b.node.Env.Fatal("FATAL: cannot serve TLS with the cluster's CA: " + err.Error())
		return
	}
	p.applied = im.Security
	if b.auth.Guarded() {
		return
	}
	// The node has joined a secured cluster. Its metadata says so from the start, so a failure is harmless.
	e := *cmp.Or(b.auth.Enrollment(), &auth.Enrollment{})
	e.Required = true
	if err := b.enroll(ctx, e); err != nil {
		b.log.Warn("cannot record that the cluster is secured", "error", err)
	}
}

// enroll stores an enrollment, and applies it to the links.
func (b *Broker) enroll(ctx actor.Context, e auth.Enrollment) error {
	if err := b.auth.Enroll(e); err != nil {
		return err
	}
	if err := b.securePeers(); err != nil {
		return err
	}
	for _, p := range b.peers.sorted() {
		ctx.Send(p.pid, &peerlink.Rekey{Secret: b.clusterSecret(), Security: b.peers.security})
	}
	return nil
}

// clusterSecret returns the secret of the node's links. One in the settings has precedence, so that it can be rotated.
func (b *Broker) clusterSecret() string {
	if e := b.auth.Enrollment(); e != nil {
		return cmp.Or(b.o.Settings.ClusterSecret, e.Secret)
	}
	return b.o.Settings.ClusterSecret
}

// secretOptional reports whether peers without the secret are accepted.
func (b *Broker) secretOptional() bool {
	s := b.o.Settings
	return !b.auth.Guarded() && (s.ClusterSecretOptional || s.ClusterSecret == "")
}

func (b *Broker) provision(ctx actor.Context, m *message.Provision) {
	reply := &message.ProvisionReply{Answered: message.Answered{Token: m.Token}}
	var err error
	switch m.Request.Step {
	case provision.LogOut:
		reply.Status = b.provisionStatus()
		reply.Status.LoggedOut = new(b.auth.LogOut(m.Request.User, m.Remote))
		m.Send(ctx, reply)
		return
	case provision.ReplaceCA:
		reply.NewCA, err = b.provisioning.openCA(&m.Request, b.node.Env.Clock.Now())
	default:
		reply.Enable, err = b.provisionStep(ctx, &m.Request)
	}
	if reply.Status = b.provisionStatus(); err != nil {
		reply.Status.Error = err.Error()
	}
	m.Send(ctx, reply)
}

func (b *Broker) provisionStep(ctx actor.Context, r *provision.Request) (_ *message.EnableSecurity, err error) {
	p := &b.provisioning
	if p.key == nil {
		if p.key, err = provision.NewKey(); err != nil {
			return nil, err
		}
		b.log.Info("created a key for `cluster secure`", "fingerprint", provision.Fingerprint(p.key.Public()))
	}
	if r.Step == provision.Describe || p.applied != nil {
		return nil, nil
	}
	if why := b.obstacle(); why != "" {
		return nil, errors.New(why)
	}
	switch have := b.auth.Enrollment(); {
	case r.Step == provision.Enroll:
		return nil, b.storeSecret(ctx, r)
	case r.Step == provision.Require && b.auth.Guarded():
		return nil, nil
	case r.Step == provision.Require && have != nil:
		b.log.Info("requiring the cluster secret from peers")
		return nil, b.enroll(ctx, auth.Enrollment{Secret: have.Secret, Required: true})
	case r.Step == provision.Enable && b.auth.Guarded():
		return b.openSetup(r)
	}
	return nil, fmt.Errorf("step %.32q is unknown or out of order", r.Step)
}

func (b *Broker) storeSecret(ctx actor.Context, r *provision.Request) error {
	var e auth.Enrollment
	if b.o.Settings.ClusterSecret == "" {
		secret, err := b.provisioning.key.Open(r)
		if err != nil {
			return err
		}
		if e.Secret = string(secret); len(secret) < provision.MinSecret {
			return fmt.Errorf("the cluster secret has fewer than %d characters", provision.MinSecret)
		}
	}
	if have := b.auth.Enrollment(); have != nil {
		if e.Secret != "" && provision.Fingerprint([]byte(have.Secret)) != provision.Fingerprint([]byte(e.Secret)) {
			return errors.New("the node has another cluster secret from an earlier run; use the --dir of that run")
		}
		return nil
	}
	if err := b.enroll(ctx, e); err != nil {
		return err
	}
	b.log.Info("enrolled by `cluster secure`")
	b.reconfigure(ctx)
	return nil
}

func (b *Broker) openSetup(r *provision.Request) (*message.EnableSecurity, error) {
	text, err := b.provisioning.key.Open(r)
	if err != nil {
		return nil, err
	}
	c := &message.EnableSecurity{}
	if json.Unmarshal(text, &c.Setup) != nil {
		return nil, errors.New("malformed setup")
	}
	if err := c.Validate(b.node.Env.Clock.Now()); err != nil {
		return nil, err
	}
	for _, id := range r.Nodes {
		c.Nodes = append(c.Nodes, kafka.NodeID(id))
	}
	return c, nil
}

func (p *provisioning) openCA(r *provision.Request, now time.Time) (*provision.Setup, error) {
	if p.key == nil {
		return nil, errors.New("the node has restarted; run the command again")
	}
	text, err := p.key.Open(r)
	if err != nil {
		return nil, err
	}
	var s provision.Setup
	if json.Unmarshal(text, &s) != nil {
		return nil, errors.New("malformed setup")
	}
	if err := s.ValidateCA(now); err != nil {
		return nil, err
	}
	return &s, nil
}

// obstacle returns why this node cannot be secured now, or "".
func (b *Broker) obstacle() string {
	s := b.o.Settings
	const byHand = "; `cluster secure` is for open clusters, so secure this one with its settings"
	if !b.current {
		return "the node has not caught up with the cluster; wait for that"
	}
	if err := b.node.View.Image().Require(cluster.Level2, "securing the cluster"); err != nil {
		return err.Error()
	}
	for _, l := range b.auth.Listeners {
		if l.Protocol != config.Plaintext {
			return fmt.Sprintf("listener %s uses %s%s", l.Name, l.Protocol, byHand)
		}
	}
	if s.Kafka["authorizer.class.name"] != "" {
		return "authorizer.class.name is set" + byHand
	}
	if b.config.Load().Access.Policy.Super(acl.Anonymous) {
		return "super.users lists " + acl.Anonymous + "; remove it"
	}
	if s.ClusterSecretOptional || s.PreviousClusterSecret != "" {
		return "the cluster secret is being changed; complete that first"
	}
	if err := b.auth.CanSecure(); err != nil {
		return err.Error()
	}
	return ""
}

func (b *Broker) provisionStatus() provision.Status {
	v, p, e := b.node.View, &b.provisioning, b.auth.Enrollment()
	im := v.Image()
	st := provision.Status{ClusterID: im.ClusterID, Node: int32(v.NodeID), Done: provision.Describe,
		OwnSecret: b.o.Settings.ClusterSecret != "", Plaintext: b.auth.PlaintextClients(),
		Settled: v.Fresh(b.node.Env.Clock.Monotonic(), b.config.Load().Access.MaxStaleness)}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		st.Members = append(st.Members, int32(id))
		if peer := b.peers.byID[id]; id != v.NodeID && (peer == nil || peer.up == nil) {
			st.Settled = false
		}
	}
	switch {
	case p.applied != nil && p.applied.Closed:
		st.Done = provision.Close
	case p.applied != nil:
		st.Done = provision.Enable
	case b.auth.Guarded():
		st.Done = provision.Require
	case e != nil:
		st.Done = provision.Enroll
	}
	if p.key != nil {
		st.PublicKey = p.key.Public()
	}
	if p.applied != nil {
		st.CA, st.Administrator = provision.Fingerprint(p.applied.Certificate), p.applied.Administrator
	} else {
		st.Obstacle, st.Retriable = b.obstacle(), !b.current
		if e != nil && e.Secret != "" {
			st.Secret = provision.Fingerprint([]byte(e.Secret))
		}
	}
	return st
}
