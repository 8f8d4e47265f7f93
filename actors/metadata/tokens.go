package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// Limits on delegation tokens. Every user may create tokens, so no single user must be able to exhaust the cluster's
// limit.
const (
	maxTokens            = 10_000
	maxTokensOfRequester = 1000
)

// tokenChanges replaces tokens by id; nil removes one.
type tokenChanges map[string]*cluster.Token

func (c tokenChanges) applyTo(have map[string]*cluster.Token) map[string]*cluster.Token {
	all := map[string]*cluster.Token{}
	maps.Copy(all, have)
	maps.Copy(all, c)
	maps.DeleteFunc(all, func(_ string, t *cluster.Token) bool { return t == nil })
	if len(all) == 0 {
		return nil
	}
	return all
}

// withoutSecrets returns a snapshot's record, which may be nil, without the tokens' digests and credentials.
func (r *accessRecord) withoutSecrets() *accessRecord {
	if r == nil || len(r.Tokens) == 0 {
		return r
	}
	out := *r
	out.Tokens = tokenChanges{}
	for id, t := range r.Tokens {
		if t != nil { // a readable file may have been edited
			shown := *t
			shown.Digest, shown.Credentials = nil, nil
			out.Tokens[id] = &shown
		}
	}
	return &out
}

func (d *decider) decideToken(body json.RawMessage) (decision, error) {
	var c message.AlterToken
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	changes := tokenChanges{}
	kept := 0
	requested := 0
	var found *cluster.Token
	for id, t := range d.im.Rules().Tokens {
		if t.Expiry < c.ForgetBefore {
			changes[id] = nil
			continue
		}
		kept++
		if c.Create != nil && t.Requester == c.Create.Requester {
			requested++
		}
		if bytes.Equal(t.Digest, c.Digest) {
			found = t
		}
	}
	var result message.TokenResult
	switch {
	case c.Create != nil && (kept >= maxTokens || requested >= maxTokensOfRequester):
		return refuse(kerror.PolicyViolation, fmt.Sprintf("a cluster holds at most %d tokens, and %d of one requester",
			maxTokens, maxTokensOfRequester)), nil
	case c.Create != nil:
		changes[c.Create.ID], result = c.Create, message.TokenResult{ID: c.Create.ID, Expiry: c.Create.Expiry}
	case found == nil:
		return refuse(kerror.DelegationTokenNotFound, ""), nil
	case !found.MayRenew(c.Principal):
		return refuse(kerror.DelegationTokenOwnerMismatch, ""), nil
	case c.Remove:
		changes[found.ID], result = nil, message.TokenResult{ID: found.ID, Expiry: c.Now}
	case found.Expiry < c.Now:
		return refuse(kerror.DelegationTokenExpired, ""), nil
	default:
		t := *found
		t.Expiry = min(c.Expiry, t.MaxExpiry)
		changes[t.ID], result = &t, message.TokenResult{ID: t.ID, Expiry: t.Expiry}
	}
	d.add(record{Access: &accessRecord{Tokens: changes}})
	return decision{body: result}, nil
}

// removeTokensOf removes the tokens that deleted users own or have requested. Apache Kafka keeps them, so that a
// deleted user can log in for up to a week.
func (d *decider) removeTokensOf(changed usersRecord) {
	deleted := func(principal string) bool {
		credentials, ok := changed[strings.TrimPrefix(principal, "User:")]
		return ok && len(credentials) == 0
	}
	changes := tokenChanges{}
	for id, t := range d.im.Rules().Tokens {
		if deleted(t.Owner) || deleted(t.Requester) {
			changes[id] = nil
		}
	}
	if len(changes) > 0 {
		d.add(record{Access: &accessRecord{Tokens: changes}})
	}
}
