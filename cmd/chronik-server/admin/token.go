package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Token is a delegation token. A client logs in with ID as the user, and HMAC as the password.
type Token struct {
	ID    string `json:"id"`
	Owner string `json:"owner"`
	// HMAC is set only by CreateToken.
	HMAC string `json:"hmac,omitempty"`
	// Expires can be extended until MaxExpiry.
	Expires   time.Time `json:"expires"`
	MaxExpiry time.Time `json:"max_expiry"`

	hmac []byte
}

func tokenOf(t kadm.DelegationToken) Token {
	return Token{ID: t.TokenID, Owner: t.Owner.Type + ":" + t.Owner.Name, Expires: t.ExpiryTimestamp, MaxExpiry: t.MaxTimestamp, hmac: t.HMAC}
}

func tokenError(verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.DelegationTokenAuthDisabled):
		err = explain(err, "delegation tokens are off; set the same delegation.token.secret.key on every node")
	case errors.Is(err, kerr.DelegationTokenRequestNotAllowed):
		err = explain(err, "log in first, and not with a token")
	}
	return fmt.Errorf("cannot %s: %w", verb, err)
}

// CreateToken creates a token for a user, or for the caller if owner is empty. A lifetime of 0 is the cluster's longest.
func (svc *AccessService) CreateToken(ctx context.Context, owner string, renewers []string, lifetime time.Duration) (Token, error) {
	req := kadm.CreateDelegationToken{MaxLifetime: lifetime}
	if owner != "" {
		req.Owner = &kadm.Principal{Type: "User", Name: owner}
	}
	for _, name := range renewers {
		req.Renewers = append(req.Renewers, kadm.Principal{Type: "User", Name: name})
	}
	created, err := svc.client.adm.CreateDelegationToken(ctx, req)
	t := tokenOf(created)
	t.HMAC = base64.StdEncoding.EncodeToString(t.hmac)
	return t, tokenError("create a token", err)
}

// Tokens returns the tokens that the caller may describe, sorted by owner.
func (svc *AccessService) Tokens(ctx context.Context) ([]Token, error) {
	all, err := svc.client.adm.DescribeDelegationTokens(ctx)
	out := []Token{}
	for _, t := range all {
		out = append(out, tokenOf(t))
	}
	slices.SortFunc(out, func(a, b Token) int { return cmp.Or(cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.ID, b.ID)) })
	return out, tokenError("list tokens", err)
}

// FindToken returns a token for RenewToken and DeleteToken.
func (svc *AccessService) FindToken(ctx context.Context, id string) (Token, error) {
	all, err := svc.Tokens(ctx)
	if i := slices.IndexFunc(all, func(t Token) bool { return t.ID == id }); i >= 0 {
		return all[i], nil
	}
	return Token{}, cmp.Or(err, fail(ErrNotFound, "token %q does not exist, or you may not describe it", id))
}

// RenewToken extends a token by the cluster's delegation.token.expiry.time.ms.
func (svc *AccessService) RenewToken(ctx context.Context, t Token) (_ Token, err error) {
	t.Expires, err = svc.client.adm.RenewDelegationToken(ctx, t.hmac, -time.Millisecond)
	return t, tokenError("renew the token", err)
}

// DeleteToken expires a token now.
func (svc *AccessService) DeleteToken(ctx context.Context, t Token) error {
	_, err := svc.client.adm.ExpireDelegationToken(ctx, t.hmac, -time.Millisecond)
	return tokenError("delete the token", err)
}
