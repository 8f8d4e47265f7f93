package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"strings"

	"chronik/actors/cluster"
)

// passwordCache remembers the last correct password of each stored user, so that its key is derived once. It is replaced
// when any user changes.
//
// It belongs to the PLAIN worker. If connections consulted it before they queue, a missing quick response would reveal a
// wrong guess without the cost of deriving its key.
type passwordCache struct {
	users  *cluster.Users
	key    []byte // random
	byUser map[string]verifiedPassword
}

type verifiedPassword struct {
	digest     []byte
	credential *credentialRef
}

func (s *Service) passwordsOf(users *cluster.Users) *passwordCache {
	if s.passwords == nil || s.passwords.users != users {
		s.passwords = &passwordCache{users, randomBytes(s.env.NewRand(), sha256.Size), map[string]verifiedPassword{}}
	}
	return s.passwords
}

func (c *passwordCache) digest(user, password string) []byte {
	mac := hmac.New(sha256.New, c.key)
	mac.Write([]byte(user + "\x00" + password))
	return mac.Sum(nil)
}

// find returns the credential that the password is known to match, or nil.
func (c *passwordCache) find(user, password string) *credentialRef {
	if known := c.byUser[user]; hmac.Equal(known.digest, c.digest(user, password)) {
		return known.credential
	}
	return nil
}

func (c *passwordCache) add(credential credentialRef, password string) {
	credential.user = strings.Clone(credential.user) // it shares its memory with the password
	c.byUser[credential.user] = verifiedPassword{c.digest(credential.user, password), &credential}
}
