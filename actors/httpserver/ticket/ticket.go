package ticket

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"chronik/actors/cluster"
)

// Ticket is what a client holds of its session, encrypted with the session's key.
type Ticket struct {
	Mechanism string `json:"m,omitempty"`
	Secret    string `json:"s"`
	// Stamp is the user's PasswordStamp at the login.
	Stamp []byte `json:"p,omitempty"`
	// Expires is the absolute expiry; use does not extend it.
	Expires time.Time `json:"e"`
}

// NewKey returns the key of a new session.
func NewKey() []byte {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return key
}

func sessionCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Seal returns the token "ID_CIPHERTEXT". It opens only for the same purpose.
func (t Ticket) Seal(id string, key []byte, purpose string) (string, error) {
	aead, err := sessionCipher(key)
	if err != nil {
		return "", err
	}
	plain, err := json.Marshal(t)
	return id + "_" + base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, plain, []byte(purpose+id))), err
}

// Open returns the ticket in a token, even if it has expired.
func Open(token string, key []byte, purpose string) (t Ticket, ok bool) {
	id, text, _ := strings.Cut(token, "_")
	aead, err := sessionCipher(key)
	if err != nil {
		return t, false
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		data, err = aead.Open(nil, nil, data, []byte(purpose+id))
	}
	if err == nil {
		err = json.Unmarshal(data, &t)
	}
	return t, err == nil
}

// PasswordStamp returns a digest that changes when a user's stored credentials are set or deleted.
func PasswordStamp(im *cluster.Image, user string) []byte {
	h := sha256.New()
	for _, c := range im.Users.All()[user] {
		h.Write(c.StoredKey)
	}
	return h.Sum(nil)
}
