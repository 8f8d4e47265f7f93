package sasl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxTokenResponse bounds the response of a token endpoint.
const MaxTokenResponse = 1 << 20

// TokenRequest is a POST that asks a provider for a token with the client credentials grant.
type TokenRequest struct {
	ID, Secret, Scope string
	// URLEncode escapes ID and Secret, as RFC 6749 demands. Kafka does so only with sasl.oauthbearer.header.urlencode.
	URLEncode bool
}

// Body returns the request's form.
func (t TokenRequest) Body() []byte {
	form := url.Values{"grant_type": {"client_credentials"}}
	if t.Scope != "" {
		form.Set("scope", t.Scope)
	}
	return []byte(form.Encode())
}

// SetHeaders sets the authorization and content headers of the HTTP request that carries Body.
func (t TokenRequest) SetHeaders(r *http.Request) {
	r.SetBasicAuth(t.login())
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "application/json")
}

func (t TokenRequest) login() (id, secret string) {
	if t.URLEncode {
		return url.QueryEscape(t.ID), url.QueryEscape(t.Secret)
	}
	return t.ID, t.Secret
}

// Fallback returns the request with the other encoding, to try after a refusal: some providers decode the credentials
// and some do not. ok is false if the encoding makes no difference.
func (t TokenRequest) Fallback() (other TokenRequest, ok bool) {
	t.URLEncode = !t.URLEncode
	return t, url.QueryEscape(t.ID+t.Secret) != t.ID+t.Secret
}

// Grant is a provider's answer to a TokenRequest.
type Grant struct {
	Token    string
	Lifetime time.Duration // 0 if unknown
}

// grantErrors are the codes of RFC 6749. No other part of a response is quoted: it may repeat the credentials, or come
// from a service that only a node can reach.
var grantErrors = []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client",
	"unsupported_grant_type", "invalid_scope", "access_denied"}

// ParseGrant reads the response to a TokenRequest.
func ParseGrant(status int, body []byte) (Grant, error) {
	var fields struct {
		Token   string          `json:"access_token"`
		Seconds json.RawMessage `json:"expires_in"` // some providers quote it
		Error   json.RawMessage `json:"error"`      // any type, so that it cannot fail the decoding of a valid response
	}
	err := json.NewDecoder(bytes.NewReader(body)).Decode(&fields)
	if err != nil || status/100 != 2 || fields.Token == "" {
		code := ""
		if text := strings.Trim(string(fields.Error), `"`); slices.Contains(grantErrors, text) {
			code = " (" + text + ")"
		}
		return Grant{}, fmt.Errorf("the token endpoint returned no token: HTTP status %d%s; "+
			"check the token URL, client id, secret and scope", status, code)
	}
	seconds, _ := strconv.ParseUint(strings.Trim(string(fields.Seconds), `"`), 10, 31)
	return Grant{fields.Token, time.Duration(seconds) * time.Second}, nil
}
