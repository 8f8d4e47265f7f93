package console

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"chronik/protocol/sasl"
)

const (
	discoveryAge = 10 * time.Minute
	tokenStep    = "OIDC token request"
	// maxProviderBody bounds a response of the provider.
	maxProviderBody = 1 << 20
)

// relyingParty is the console's OIDC client for the provider that the OAUTHBEARER listener trusts. The browser keeps
// the state of a login, so each step may reach a different node.
type relyingParty struct {
	oauth2.Config
	idTokens   *oidc.IDTokenVerifier
	client     *http.Client
	discovered time.Time
}

// discovery caches the provider's configuration.
type discovery struct {
	mu    sync.Mutex
	party *relyingParty
}

type boundedTransport struct{ http.RoundTripper }

func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxProviderBody)
	}
	return resp, err
}

// relyingParty returns the OIDC client, running discovery if needed, and the context for requests to the provider.
// These have their own concurrency limit, so that a slow provider does not block password logins.
func (c *call) relyingParty() (*relyingParty, context.Context, error) {
	s := c.console
	if s.Settings.ConsoleOIDC.ClientID == "" {
		return nil, nil, invalid("login by OIDC is not set up; see --console-oidc-client-id")
	}
	if err := c.take(s.providerCalls); err != nil {
		return nil, nil, err
	}
	s.discovery.mu.Lock()
	defer s.discovery.mu.Unlock()
	if p := s.discovery.party; p == nil || time.Since(p.discovered) > discoveryAge {
		fresh, err := s.discover(c.ctx)
		c.reportProvider("OIDC discovery", err)
		if err != nil {
			return nil, nil, err
		}
		s.discovery.party = fresh
	}
	return s.discovery.party, oidc.ClientContext(c.ctx, s.discovery.party.client), nil
}

func (s *Console) discover(ctx context.Context) (*relyingParty, error) {
	e, err := s.endpoint(tokenMechanisms)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Timeout: partTimeout, Transport: boundedTransport{&http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: s.ProviderCAs(e.Name)}}}}
	issuer := e.MechanismSetting(sasl.OAuthBearer, "sasl.oauthbearer.expected.issuer").Value
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, client), issuer)
	if err != nil {
		return nil, providerError(err)
	}
	o := s.Settings.ConsoleOIDC
	p := &relyingParty{client: client, discovered: time.Now(), idTokens: provider.Verifier(&oidc.Config{ClientID: o.ClientID}),
		Config: oauth2.Config{ClientID: o.ClientID, ClientSecret: o.ClientSecret, Endpoint: provider.Endpoint(),
			RedirectURL: s.Settings.ConsoleURL, Scopes: o.Scopes}}
	if o.ClientSecret == "" {
		p.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return p, nil
}

// reportProvider updates the provider's health condition. It ignores failures that a visitor can cause: a closed
// connection, or an invalid code or refresh token.
func (c *call) reportProvider(step string, err error) {
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if e.Response.StatusCode < 500 && slices.Contains([]string{"invalid_grant", "invalid_request", "access_denied"}, e.ErrorCode) {
			return
		}
		err = fmt.Errorf("status %d %.100s", e.Response.StatusCode, e.ErrorCode) // the body may quote a token
	}
	if c.r.Context().Err() == nil {
		c.console.providerHealth.report(step, err)
	}
}

func providerError(err error) error {
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok && e.ErrorCode != "" && e.Response.StatusCode < 500 {
		return refuse(http.StatusUnauthorized, "the identity provider refused the login: %.100s %.300s", e.ErrorCode,
			e.ErrorDescription)
	}
	return refuse(http.StatusServiceUnavailable,
		"cannot use the identity provider of sasl.oauthbearer.expected.issuer: %.300s", err.Error())
}

// oidcStart sends a browser to URL. It must come back with State, and then present Verifier.
type oidcStart struct {
	URL      string `json:"url"`
	State    string `json:"state"`
	Verifier string `json:"verifier"`
}

type oidcCode struct {
	Code     string `json:"code"`
	Verifier string `json:"verifier"`
}

// nonceOf ties the ID token to the browser that began the login, even if the provider ignores PKCE.
func nonceOf(verifier string) string { return oauth2.S256ChallengeFromVerifier("nonce " + verifier) }

func (c *call) beginOIDC() (oidcStart, error) {
	p, _, err := c.relyingParty()
	if err != nil {
		return oidcStart{}, err
	}
	state, verifier := rand.Text(), oauth2.GenerateVerifier()
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier), oidc.Nonce(nonceOf(verifier))}
	if audience := c.console.Settings.ConsoleOIDC.Audience; audience != "" {
		options = append(options, oauth2.SetAuthURLParam("audience", audience))
	}
	return oidcStart{p.AuthCodeURL(state, options...), state, verifier}, nil
}

// redeemCode exchanges an authorization code for tokens and verifies the ID token. The listener validates the access
// token, which determines the user.
func (c *call) redeemCode(in oidcCode) (_ credential, refreshToken string, err error) {
	p, ctx, err := c.relyingParty()
	if err != nil {
		return credential{}, "", err
	}
	tokens, err := p.Exchange(ctx, in.Code, oauth2.VerifierOption(in.Verifier))
	c.reportProvider(tokenStep, err)
	if err != nil {
		return credential{}, "", providerError(err)
	}
	raw, _ := tokens.Extra("id_token").(string)
	var verified credential
	id, err := p.idTokens.Verify(ctx, raw)
	switch {
	case err != nil:
		err = refuse(http.StatusUnauthorized, "invalid ID token: %.300s", err.Error())
	case id.Nonce != nonceOf(in.Verifier):
		return credential{}, "", refuse(http.StatusUnauthorized, "the ID token belongs to another login; log in again")
	case !isJWT(tokens.AccessToken):
		err = refuse(http.StatusUnauthorized, "the provider's access token is not a JWT; set up its client, "+
			"--console-oidc-audience or --console-oidc-scopes for tokens with the audience sasl.oauthbearer.expected.audience")
	default:
		verified, err = c.verifyToken(tokens.AccessToken)
	}
	if err == nil || statusOf(err) == http.StatusUnauthorized {
		c.reportProvider("check of an OIDC token", err)
	}
	return verified, tokens.RefreshToken, err
}

type renewRequest struct {
	Renewal string `json:"renewal"`
}

// renewSession exchanges a refresh token for the next access token. It does not extend the session's maximum lifetime.
func (c *call) renewSession(in renewRequest) (out loginResult, err error) {
	s, err := c.console.useSession(in.Renewal, forRenewal)
	if err != nil {
		return out, err
	}
	p, ctx, err := c.relyingParty()
	if err != nil {
		return out, err
	}
	old := s.credential
	tokens, err := p.TokenSource(ctx, &oauth2.Token{RefreshToken: old.secret}).Token()
	c.reportProvider(tokenStep, err)
	if err != nil {
		return out, providerError(err)
	}
	if s.credential, err = c.verifyToken(tokens.AccessToken); err != nil {
		return out, err
	}
	if s.user != old.user {
		return out, errLoggedOut
	}
	return s.issue(nil, tokens.RefreshToken, c.console.now(), old.expires)
}
