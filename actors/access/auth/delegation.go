package auth

import (
	"errors"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/sasl"
)

var (
	errUnknownToken = errors.New("unknown delegation token")
	errTokenSecret  = errors.New("the delegation token was not issued with this node's delegation.token.secret.key")
	errTokenExpired = errors.New("the delegation token has expired")
)

// tokenCredential returns the SCRAM credential that verifies the password of a delegation token, or a decoy.
func (s *Service) tokenCredential(im *cluster.Image, id string, h sasl.Hash) sasl.Credential {
	c := s.decoy(im, id, h)
	if t := im.Rules().Tokens[id]; t != nil {
		for _, stored := range t.Credentials {
			if stored.Hash == h {
				c = stored
			}
		}
	}
	return c
}

// tokenOutcome ends a SCRAM exchange with a delegation token. The client becomes the token's owner, whose OAuth
// tokens may list any group.
func (s *Service) tokenOutcome(im *cluster.Image, id string, final []byte, err error) Outcome {
	t := im.Rules().Tokens[id]
	switch {
	case t == nil:
		err = s.mismatch(errUnknownToken)
	case errors.Is(err, sasl.ErrWrongPassword):
		err = s.mismatch(err)
	case err != nil:
	case !t.IssuedWith(s.node.Config().Access.Tokens.Secret):
		err = errTokenSecret
	case t.Expiry <= s.env.Clock.Now().UnixMilli():
		err = s.mismatch(errTokenExpired)
	}
	if err != nil {
		return Outcome{User: id, Err: err}
	}
	return Outcome{Challenge: final, Done: true, User: strings.TrimPrefix(t.Owner, "User:"), Claim: acl.Claim{Unknown: acl.ByDelegationToken},
		Expiry: time.UnixMilli(t.Expiry), credential: &credentialRef{token: id, expiry: t.Expiry}}
}

// tokenRevoked reports whether the token is gone, or expires earlier than it did at the login.
func (r *credentialRef) tokenRevoked(im *cluster.Image) bool {
	t := im.Rules().Tokens[r.token]
	return t == nil || t.Expiry < r.expiry
}

// ByToken reports whether the client has logged in with a delegation token. The session may be nil.
func (x *Session) ByToken() bool {
	if x == nil {
		return false
	}
	c := x.credential.Load()
	return c != nil && c.token != ""
}
