package broker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
)

// provisioning is a node's part of `cluster secure`; package provision describes the steps.
type provisioning struct {
	node     *actors.Node
	settings *config.Settings
	log      *slog.Logger
	life     *lifecycle
	auth     *auth.Service
	peers    *peers

	key     *provision.Key    // nil until the command first asks
	applied *cluster.Security // last applied to the listeners
}

// withSecurity turns ACLs on in a new configuration, if the cluster is secured or may be.
func (p *provisioning) withSecurity(cfg *config.Broker, im *cluster.Image) *config.Broker {
	a := &cfg.Access
	a.Securing = p.auth.Enrollment() != nil
	a.Authorize = a.Authorize || im.Security != nil || (p.auth.Guarded() && !p.life.current)
	if sec := im.Security; sec != nil {
		if admin := "User:" + sec.Administrator; !a.Policy.Super(admin) {
			a.Policy.SuperUsers = append(slices.Clone(a.Policy.SuperUsers), admin)
		}
		a.Policy.Migrating = ""
		if !sec.Closed {
			a.Policy.Migrating = acl.Anonymous
		}
		cfg.ShowSecured(sec.Closed)
	}
	return cfg
}

// followSecurity applies an image to the ports. The configuration must have been made from the same image.
func (p *provisioning) followSecurity(ctx actor.Context, im *cluster.Image) {
	if im.Security == nil || im.Security == p.applied {
		return
	}
	if err := p.auth.Secure(ctx, im.Security); err != nil {
		p.node.Env.Fatal("FATAL: cannot serve TLS with the cluster's CA: " + err.Error())
		return
	}
	p.applied = im.Security
	if p.auth.Guarded() {
		return
	}
	// The node has joined a secured cluster. After a failure, its next start asks for the secret again.
	if err := p.enroll(ctx, p.joinedEnrollment(im.Security)); err != nil {
		p.log.Warn("cannot record that the cluster is secured", "error", err)
	}
}

// enroll stores an enrollment, and applies it to the peer connections.
func (p *provisioning) enroll(ctx actor.Context, e auth.Enrollment) error {
	if err := p.auth.Enroll(e); err != nil {
		return err
	}
	if err := p.securePeers(); err != nil {
		return err
	}
	p.peers.rekey(ctx)
	return nil
}

func (p *provisioning) securePeers() error {
	return p.peers.secure(p.clusterSecret(), p.secretOptional(), p.auth.Guarded)
}

// clusterSecret returns the secret of the node's peer connections. One in the settings has precedence, so that it can be
// rotated.
func (p *provisioning) clusterSecret() string {
	if e := p.auth.Enrollment(); e != nil {
		return cmp.Or(p.settings.ClusterSecret, e.Secret)
	}
	return p.settings.ClusterSecret
}

// secretOptional reports whether peers without the secret are accepted.
func (p *provisioning) secretOptional() bool {
	s := p.settings
	return !p.auth.Guarded() && (s.ClusterSecretOptional || s.ClusterSecret == "")
}

// provision runs a step. If that enrolls the node, it calls reconfigure before it replies.
func (p *provisioning) provision(ctx actor.Context, m *message.Provision, reconfigure func(actor.Context)) {
	m.Send(ctx, p.run(ctx, m, reconfigure))
}

func (p *provisioning) run(ctx actor.Context, m *message.Provision, reconfigure func(actor.Context),
) *message.ProvisionReply {
	reply := &message.ProvisionReply{Answered: message.Answered{Token: m.Token}}
	var err error
	switch m.Request.Step {
	case provision.LogOut:
		reply.Status = p.provisionStatus(&m.Request)
		reply.Status.LoggedOut = new(p.auth.LogOut(m.Request.User, m.Remote))
		return reply
	case provision.ReplaceCA:
		reply.NewCA, err = p.openCA(&m.Request, p.node.Env.Clock.Now())
	default:
		before := p.auth.Enrollment()
		reply.Enable, err = p.provisionStep(ctx, &m.Request)
		if err == nil && before == nil && p.auth.Enrollment() != nil {
			reconfigure(ctx)
		}
	}
	reply.Status = p.provisionStatus(&m.Request)
	if err != nil {
		reply.Status.Error = err.Error()
	}
	return reply
}

func (p *provisioning) provisionStep(ctx actor.Context, r *provision.Request) (_ *message.EnableSecurity, err error) {
	if p.key == nil {
		if p.key, err = provision.NewKey(); err != nil {
			return nil, err
		}
		p.log.Info("created a key for `cluster secure`", "fingerprint", provision.Fingerprint(p.key.Public()))
	}
	if r.Step == provision.Describe || p.applied != nil {
		return nil, nil
	}
	if why := p.obstacle(r); why != "" {
		return nil, errors.New(why)
	}
	switch have := p.auth.Enrollment(); {
	case r.Step == provision.Enroll:
		return nil, p.storeSecret(ctx, r)
	case r.Step == provision.Require && p.auth.Guarded():
		return nil, nil
	case r.Step == provision.Require && have != nil:
		p.log.Info("requiring the cluster secret from peers")
		return nil, p.enroll(ctx, auth.Enrollment{Secret: have.Secret, Required: true})
	case r.Step == provision.Enable && p.auth.Guarded():
		return p.openSetup(r)
	}
	return nil, fmt.Errorf("step %.32q is unknown or out of order", r.Step)
}

func (p *provisioning) storeSecret(ctx actor.Context, r *provision.Request) error {
	var e auth.Enrollment
	if p.settings.ClusterSecret == "" {
		secret, err := p.key.Open(r)
		if err != nil {
			return err
		}
		e.Secret = string(secret)
		if len(secret) < provision.MinSecret {
			return fmt.Errorf("the cluster secret has fewer than %d characters", provision.MinSecret)
		}
	} else if secret, err := p.key.Open(r); err == nil && string(secret) == p.settings.ClusterSecret {
		e.Secret = string(secret) // the node has joined with it while the command was interrupted
	}
	if have := p.auth.Enrollment(); have != nil {
		if e.Secret != "" && provision.Fingerprint([]byte(have.Secret)) != provision.Fingerprint([]byte(e.Secret)) {
			return errors.New("the node has another cluster secret from an earlier run; use the --dir of that run")
		}
		return nil
	}
	if err := p.enroll(ctx, e); err != nil {
		return err
	}
	p.log.Info("enrolled by `cluster secure`")
	return nil
}

func (p *provisioning) openSetup(r *provision.Request) (*message.EnableSecurity, error) {
	text, err := p.key.Open(r)
	if err != nil {
		return nil, err
	}
	c := &message.EnableSecurity{}
	if json.Unmarshal(text, &c.Setup) != nil {
		return nil, errors.New("malformed setup")
	}
	if err := c.Validate(p.node.Env.Clock.Now()); err != nil {
		return nil, err
	}
	c.OwnSecret = p.auth.Enrollment().Secret == ""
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
func (p *provisioning) obstacle(r *provision.Request) string {
	s := p.settings
	const byHand = "; `cluster secure` is for open clusters, so secure this one with its settings"
	if !p.life.current {
		return "the node has not caught up with the cluster; wait for that"
	}
	if err := p.node.View.Image().Require(cluster.Level2, "securing the cluster"); err != nil {
		return err.Error()
	}
	if why := controllersObstacle(p.node.View.Image(), r); why != "" {
		return why
	}
	for _, l := range p.auth.Listeners {
		if l.Protocol != config.Plaintext {
			return fmt.Sprintf("listener %s uses %s%s", l.Name, l.Protocol, byHand)
		}
	}
	if s.Kafka["authorizer.class.name"] != "" {
		return "authorizer.class.name is set" + byHand
	}
	if p.node.Config().Access.Policy.Super(acl.Anonymous) {
		return "super.users lists " + acl.Anonymous + "; remove it"
	}
	if s.ClusterSecretOptional || s.PreviousClusterSecret != "" {
		return "the cluster secret is being changed; complete that first"
	}
	if err := p.auth.CanSecure(); err != nil {
		return err.Error()
	}
	return ""
}

func (p *provisioning) provisionStatus(r *provision.Request) provision.Status {
	v, e := p.node.View, p.auth.Enrollment()
	im := v.Image()
	st := provision.Status{ClusterID: im.ClusterID, Node: int32(v.NodeID), Done: provision.Describe,
		OwnSecret: p.settings.ClusterSecret != "", Plaintext: p.auth.PlaintextClients(),
		Settled: v.Fresh(p.node.Env.Clock.Monotonic(), p.node.Config().Access.MaxStaleness)}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		if !im.IsController(id) { // it has no clients
			st.Members = append(st.Members, int32(id))
		}
		if id != v.NodeID && p.peers.connected(id) == nil {
			st.Settled = false
		}
	}
	switch {
	case p.applied != nil && p.applied.Closed:
		st.Done = provision.Close
	case p.applied != nil:
		st.Done = provision.Enable
	case p.auth.Guarded():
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
		st.Obstacle, st.Retriable = p.obstacle(r), !p.life.current
		st.Controllers = p.controllers()
		if e != nil && e.Secret != "" {
			st.Secret = provision.Fingerprint([]byte(e.Secret))
		}
	}
	return st
}
