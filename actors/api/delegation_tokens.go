package api

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

var (
	createTokens   = gate.On(acl.User, acl.CreateTokens)
	describeTokens = gate.On(acl.User, acl.DescribeTokens)
	describeToken  = gate.On(acl.DelegationToken, acl.Describe)
)

type tokenDetail = kmsg.DescribeDelegationTokenResponseTokenDetail

var createTokenRule = newRule(func(c *Call, req *kmsg.CreateDelegationTokenRequest) bool {
	owner := c.tokenOwner(req)
	return !c.mayUseTokens() || owner == c.Client.Principal || c.grant.Need(createTokens, owner) ||
		c.deny(c.refusedToken(req, kerror.DelegationTokenAuthorizationFailed))
}, "only for a token of another user", createTokens)

var renewTokenRule = &rule{note: "only the token's owner and renewers", guard: anyClient.guard}

var describeTokensRule = newRule(func(c *Call, _ kmsg.Request) bool {
	amend(c, func(resp *kmsg.DescribeDelegationTokenResponse) {
		tokens := c.Image().Rules().Tokens
		resp.TokenDetails = slices.DeleteFunc(resp.TokenDetails, func(x tokenDetail) bool {
			t := tokens[x.TokenID] // checked with Has, not Sees: the response contains the tokens' passwords
			return t == nil || (!t.Involves(c.Client.Principal) && !c.grant.Has(describeToken, t.ID) && !c.grant.Has(describeTokens, t.Owner))
		})
	})
	return true
}, "filtered: either, or be the token's owner, requester or renewer", describeToken, describeTokens)

// mayUseTokens reports whether the client has authenticated by other means than a delegation token. A token's holder could
// otherwise extend its own access forever.
func (c *Call) mayUseTokens() bool {
	return c.Client.Principal != Anonymous && !c.Client.Session.ByToken()
}

// tokensRefused returns the error that every request about tokens gets, or None.
func (c *Call) tokensRefused() kerror.Code {
	switch {
	case !c.mayUseTokens():
		return kerror.DelegationTokenRequestNotAllowed
	case c.Config().Access.Tokens.Secret == "":
		return kerror.DelegationTokenAuthDisabled
	}
	return kerror.None
}

func (c *Call) tokenOwner(req *kmsg.CreateDelegationTokenRequest) string {
	switch {
	case req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "":
		return c.Client.Principal
	case req.OwnerPrincipalType == nil:
		return ":" + *req.OwnerPrincipalName
	}
	return *req.OwnerPrincipalType + ":" + *req.OwnerPrincipalName
}

func (c *Call) refusedToken(req *kmsg.CreateDelegationTokenRequest, code kerror.Code,
) *kmsg.CreateDelegationTokenResponse {
	resp := &kmsg.CreateDelegationTokenResponse{ErrorCode: int16(code), IssueTimestamp: -1, ExpiryTimestamp: -1,
		MaxTimestamp: -1}
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(c.tokenOwner(req), ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(c.Client.Principal, ":")
	return resp
}

// atMost caps a requested period at limit. If none was requested, it returns limit.
func atMost(asked, limit int64) int64 {
	if asked <= 0 {
		return limit
	}
	return min(asked, limit)
}

// newToken returns the token that a request asks for, without its id and secrets.
func (c *Call) newToken(req *kmsg.CreateDelegationTokenRequest) (*cluster.Token, kerror.Code) {
	settings, now := &c.Config().Access.Tokens, c.Client.Node.Stamp().UnixMilli()
	t := &cluster.Token{Owner: c.tokenOwner(req), Requester: c.Client.Principal, Issued: now,
		MaxExpiry: now + atMost(req.MaxLifetimeMillis, settings.MaxLifetimeMs)}
	t.Expiry = min(t.MaxExpiry, now+settings.RenewalMs)
	for _, r := range req.Renewers {
		if r.PrincipalType != "User" {
			return nil, kerror.InvalidPrincipalType
		}
		t.Renewers = append(t.Renewers, "User:"+r.PrincipalName)
	}
	if !strings.HasPrefix(t.Owner, "User:") {
		return nil, kerror.InvalidPrincipalType
	}
	// This bounds the combined length of the token's principals.
	if acl.ValidatePrincipal(t.Owner+t.Requester+strings.Join(t.Renewers, "")) != nil {
		return nil, kerror.InvalidRequest
	}
	return t, kerror.None
}

// createDelegationToken answers CreateDelegationToken 1-3 (KIP-48, KIP-373).
func createDelegationToken(c *Call) {
	req := c.Request.(*kmsg.CreateDelegationTokenRequest)
	t, code := c.newToken(req)
	code = cmp.Or(c.tokensRefused(), code)
	if code != kerror.None {
		c.Reply(c.refusedToken(req, code))
		return
	}
	random := c.Env().NewRand()
	draw := func() []byte {
		return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, random.Uint64()), random.Uint64())
	}
	for t.ID == "" || t.ID[0] == '-' { // command-line tools would parse a leading dash as an option
		t.ID = base64.RawURLEncoding.EncodeToString(draw())
	}
	mac := cluster.TokenHMAC(c.Config().Access.Tokens.Secret, t.ID)
	t.Digest = cluster.TokenDigest(mac)
	for _, h := range sasl.Hashes {
		salt := draw()
		salted, err := h.SaltPassword(base64.StdEncoding.EncodeToString(mac), salt, sasl.MinIterations)
		if err != nil {
			c.Reply(c.refusedToken(req, kerror.UnknownServerError))
			return
		}
		t.Credentials = append(t.Credentials, sasl.NewCredential(h, salt, salted, sasl.MinIterations))
	}
	c.alterToken(message.AlterToken{Create: t}, func(code kerror.Code, _ int64) {
		resp := c.refusedToken(req, code)
		if code == kerror.None {
			resp.IssueTimestamp = t.Issued
			resp.ExpiryTimestamp = t.Expiry
			resp.MaxTimestamp = t.MaxExpiry
			resp.TokenID, resp.HMAC = t.ID, mac
		}
		c.Reply(resp)
	})
}

// renewDelegationToken answers RenewDelegationToken 1-2.
func renewDelegationToken(c *Call) {
	req := c.Request.(*kmsg.RenewDelegationTokenRequest)
	expiry := c.Client.Node.Stamp().UnixMilli() + atMost(req.RenewTimeMillis, c.Config().Access.Tokens.RenewalMs)
	c.alterToken(message.AlterToken{Digest: cluster.TokenDigest(req.HMAC), Expiry: expiry},
		func(code kerror.Code, expiry int64) {
			c.Reply(&kmsg.RenewDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: expiry})
		})
}

// expireDelegationToken answers ExpireDelegationToken 1-2. A negative period removes the token.
func expireDelegationToken(c *Call) {
	req := c.Request.(*kmsg.ExpireDelegationTokenRequest)
	period := min(max(req.ExpiryPeriodMillis, 0), c.Config().Access.Tokens.MaxLifetimeMs)
	c.alterToken(message.AlterToken{Digest: cluster.TokenDigest(req.HMAC), Expiry: c.Client.Node.Stamp().UnixMilli() + period,
		Remove: req.ExpiryPeriodMillis < 0}, func(code kerror.Code, expiry int64) {
		c.Reply(&kmsg.ExpireDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: expiry})
	})
}

// alterToken fills in the command's principal and times, and sends it. The callback receives the token's expiry, or -1.
func (c *Call) alterToken(cmd message.AlterToken, then func(kerror.Code, int64)) {
	if code := c.tokensRefused(); code != kerror.None {
		then(code, -1)
		return
	}
	cmd.Principal, cmd.Now = c.Client.Principal, c.Now().UnixMilli()
	if expiry := c.Client.Node.Expiry(); !expiry.Paused {
		cmd.ForgetBefore = expiry.Now.UnixMilli() - c.Config().Access.Tokens.KeepExpiredMs
	}
	got := message.TokenResult{Expiry: -1}
	c.accessCommand(message.CmdAlterToken, cmd, false, &got, func(code kerror.Code, _ string) { then(code, got.Expiry) })
}

// describeDelegationToken answers DescribeDelegationToken 1-3.
func describeDelegationToken(c *Call) {
	req, settings := c.Request.(*kmsg.DescribeDelegationTokenRequest), &c.Config().Access.Tokens
	resp := &kmsg.DescribeDelegationTokenResponse{ErrorCode: int16(c.tokensRefused())}
	asked := map[string]bool{}
	for _, o := range req.Owners {
		asked[o.PrincipalType+":"+o.PrincipalName] = true
	}
	tokens := c.Image().Rules().Tokens
	for _, id := range slices.Sorted(maps.Keys(tokens)) {
		t := tokens[id]
		wanted := req.Owners == nil || asked[t.Owner] || asked[t.Requester] ||
			slices.ContainsFunc(t.Renewers, func(p string) bool { return asked[p] })
		if resp.ErrorCode != 0 || !wanted || t.Expiry < c.Now().UnixMilli()-settings.KeepExpiredMs {
			continue
		}
		x := tokenDetail{IssueTimestamp: t.Issued, ExpiryTimestamp: t.Expiry,
			MaxTimestamp: t.MaxExpiry, TokenID: id, HMAC: cluster.TokenHMAC(settings.Secret, id)}
		x.PrincipalType, x.PrincipalName, _ = strings.Cut(t.Owner, ":")
		x.TokenRequesterPrincipalType, x.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
		for _, p := range t.Renewers {
			x.Renewers = append(x.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: "User",
				PrincipalName: strings.TrimPrefix(p, "User:")})
		}
		resp.TokenDetails = append(resp.TokenDetails, x)
	}
	c.Reply(resp)
}
