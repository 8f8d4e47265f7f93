package auth

import (
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// These checks refuse the tokens that Kafka refuses and the JWT library accepts.

func checkKeySize(k jose.JSONWebKey) error {
	if public, ok := k.Key.(*rsa.PublicKey); ok && public.N.BitLen() < minRSABits {
		return fmt.Errorf("RSA signing key %.64q has %d bits; replace it at the provider with one of at least %d",
			k.KeyID, public.N.BitLen(), minRSABits)
	}
	return nil
}

func checkContentType(h jose.Header) error {
	content, _ := h.ExtraHeaders[jose.HeaderContentType].(string)
	if strings.TrimPrefix(strings.ToLower(content), "application/") == "jwt" {
		return errors.New(`the token's header "cty" declares a nested token; configure the provider to omit it`)
	}
	return nil
}

func checkLifetime(c *jwt.Claims) error {
	switch {
	case c.Expiry == nil:
		return errors.New("the token has no expiry")
	case c.IssuedAt == nil || *c.IssuedAt < 0:
		return errors.New(`the token has no valid claim "iat"; configure the provider to include the time of issue`)
	case *c.Expiry < *c.IssuedAt, c.NotBefore != nil && *c.Expiry < *c.NotBefore:
		return errors.New(`the token's claim "exp" is before its "iat" or "nbf"; check the provider's token lifetime`)
	}
	return nil
}

// checkScopes ignores a claim that is neither a string nor a list.
func checkScopes(name string, claim json.RawMessage) error {
	if len(claim) == 0 || (claim[0] != '"' && claim[0] != '[') {
		return nil
	}
	if claim[0] == '"' {
		claim = fmt.Appendf(nil, "[%s]", claim)
	}
	var scopes []string
	err := json.Unmarshal(claim, &scopes)
	distinct := map[string]bool{}
	for _, s := range scopes {
		distinct[trim(s)] = true
	}
	if err != nil || distinct[""] || len(distinct) < len(scopes) {
		return fmt.Errorf("the token's claim %q has an empty, repeated or malformed scope; correct it at the "+
			"provider, or set sasl.oauthbearer.scope.claim.name to an unused name", name)
	}
	return nil
}

// trim is Java's String.trim.
func trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }
