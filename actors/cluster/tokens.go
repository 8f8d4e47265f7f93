package cluster

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"slices"

	"chronik/protocol/sasl"
)

// Token is a delegation token (KIP-48). Its HMAC, which is its password, is not stored: nodes derive it from the
// id and delegation.token.secret.key. Times are in Unix milliseconds.
type Token struct {
	ID        string   `json:"ID"`
	Owner     string   `json:"Owner"`
	Requester string   `json:"Requester"`
	Renewers  []string `json:"Renewers,omitempty"`
	Issued    int64    `json:"Issued"`
	Expiry    int64    `json:"Expiry"`
	MaxExpiry int64    `json:"MaxExpiry"`
	// Digest is TokenDigest of the HMAC.
	Digest []byte `json:"Digest,omitempty"`
	// Credentials verify a login with the HMAC, one for each SCRAM mechanism.
	Credentials []sasl.Credential `json:"Credentials,omitempty"`
}

// TokenHMAC returns the HMAC of a token id, as Apache Kafka computes it.
func TokenHMAC(secret, id string) []byte {
	mac := hmac.New(sha512.New, []byte(secret))
	_, _ = mac.Write([]byte(id))
	return mac.Sum(nil)
}

// TokenDigest returns the hash that identifies an HMAC in the metadata without revealing it.
func TokenDigest(mac []byte) []byte {
	sum := sha256.Sum256(mac)
	return sum[:]
}

// IssuedWith reports whether the token was issued with a secret. Changing the secret invalidates all tokens.
func (t *Token) IssuedWith(secret string) bool {
	return secret != "" && hmac.Equal(t.Digest, TokenDigest(TokenHMAC(secret, t.ID)))
}

// MayRenew reports whether a principal may renew or expire the token.
func (t *Token) MayRenew(principal string) bool {
	return principal == t.Owner || slices.Contains(t.Renewers, principal)
}

// Involves reports whether a principal is the token's owner, its requester or one of its renewers.
func (t *Token) Involves(principal string) bool {
	return principal == t.Requester || t.MayRenew(principal)
}
