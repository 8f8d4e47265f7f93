package broker

import (
	"cmp"
	"errors"
	"fmt"

	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/health/remedy"
	"chronik/actors/peerlink"
)

// lockout records that a connecting peer uses a cluster secret that this node lacks. The peer may be a member looking for
// this node, which lost the secret with its disk. The peer is unauthenticated, so the record expires.
type lockout struct {
	cause error
	until uint64 // tick
}

// note starts a lockout if err, which ended a connection before its hello, indicates a missing or wrong secret.
func (l *lockout) note(err error, now uint64) {
	for _, cause := range []error{env.ErrUnexpectedTLS, peerlink.ErrWrongSecret} {
		if errors.Is(err, cause) {
			*l = lockout{cause: cause, until: now + 2*peerRefusalTicks}
		}
	}
}

func (l *lockout) holds(now uint64) bool { return now < l.until }

func (l *lockout) String() string {
	return fmt.Sprintf("another node is trying to connect: %v; %s", l.cause, remedy.SecretAdvice())
}

// joinedEnrollment returns the enrollment that a node stores on joining a secured cluster. Like the other members, it
// needs no secret in its settings from then on, unless the operator has always kept it there.
func (p *provisioning) joinedEnrollment(sec *cluster.Security) auth.Enrollment {
	e := *cmp.Or(p.auth.Enrollment(), &auth.Enrollment{})
	e.Required = true
	if !sec.OwnSecret {
		e.Secret = p.clusterSecret()
	}
	return e
}

// followRotation replaces the stored secret with the one in the settings, which a member has just accepted. Otherwise a
// start without that setting would admit whoever has the old secret.
func (p *provisioning) followRotation() {
	s := p.settings
	if !p.auth.Guarded() || s.ClusterSecret == "" || s.PreviousClusterSecret != "" {
		return
	}
	if stored := p.auth.Enrollment().Secret; stored == "" || stored == s.ClusterSecret {
		return
	}
	if err := p.auth.Enroll(auth.Enrollment{Secret: s.ClusterSecret, Required: true}); err != nil {
		p.log.Warn("cannot store the new cluster secret; keep it in the settings", "error", err)
		return
	}
	p.log.Info("stored the new cluster secret")
}
