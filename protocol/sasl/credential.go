package sasl

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The names of the mechanisms.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
)

// Bounds of a stored user. The iterations are Kafka's.
const (
	MinIterations = 4096
	MaxIterations = 16384
	MaxUserName   = 255
	MaxSalt       = 128
	// SaltSize is the size of the salts that this program makes.
	SaltSize = 24
)

// Hash identifies a SCRAM mechanism by its number in Kafka's protocol.
type Hash int8

// The SCRAM mechanisms.
const (
	SHA256 Hash = 1
	SHA512 Hash = 2
)

// Hashes lists the SCRAM mechanisms.
var Hashes = []Hash{SHA256, SHA512}

// Valid reports whether h is a known mechanism.
func (h Hash) Valid() bool { return h == SHA256 || h == SHA512 }

func (h Hash) String() string {
	switch h {
	case SHA256:
		return ScramSHA256
	case SHA512:
		return ScramSHA512
	}
	return "UNKNOWN"
}

func (h Hash) new() hash.Hash {
	if h == SHA512 {
		return sha512.New()
	}
	return sha256.New()
}

// Size returns the size of a salted password and of the keys.
func (h Hash) Size() int { return h.new().Size() }

func (h Hash) mac(key []byte, text string) []byte {
	m := hmac.New(h.new, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

func (h Hash) sum(b []byte) []byte {
	d := h.new()
	d.Write(b)
	return d.Sum(nil)
}

// SaltPassword returns SCRAM's salted password, which a client sends to set a password. Like Kafka, it applies no SASLprep.
func (h Hash) SaltPassword(password string, salt []byte, iterations int) ([]byte, error) {
	return pbkdf2.Key(h.new, password, salt, iterations, h.Size())
}

// Credential lets a server verify a password, but is not enough to log in.
type Credential struct {
	Hash       Hash   `json:"Hash"`
	Iterations int32  `json:"Iterations"`
	Salt       []byte `json:"Salt,omitempty"`
	StoredKey  []byte `json:"StoredKey,omitempty"`
	ServerKey  []byte `json:"ServerKey,omitempty"`
}

// NewCredential returns the credential for a salted password.
func NewCredential(h Hash, salt, saltedPassword []byte, iterations int32) Credential {
	return Credential{Hash: h, Iterations: iterations, Salt: salt,
		StoredKey: h.sum(h.mac(saltedPassword, "Client Key")), ServerKey: h.mac(saltedPassword, "Server Key")}
}

// Decoy returns a credential that no password matches, for a user who does not exist. Its salt depends only on
// the secret and the name, so that repeated logins do not reveal that the user is unknown.
func Decoy(h Hash, secret, user string) Credential {
	salt := h.mac([]byte(secret), "decoy salt of "+user)[:SaltSize]
	none := make([]byte, h.Size())
	return Credential{Hash: h, Iterations: MinIterations, Salt: salt, StoredKey: none, ServerKey: none}
}

// Matches reports whether the credential is that of a password. It takes milliseconds.
func (c *Credential) Matches(password string) bool {
	salted, err := c.Hash.SaltPassword(password, c.Salt, int(c.Iterations))
	return err == nil && hmac.Equal(c.StoredKey, NewCredential(c.Hash, nil, salted, 0).StoredKey)
}

// CheckUserName returns an error if a name cannot be stored.
func CheckUserName(name string) error {
	switch {
	case name == "":
		return errors.New("the user name is empty")
	case len(name) > MaxUserName:
		return fmt.Errorf("the user name has more than %d bytes", MaxUserName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return errors.New("the user name must be UTF-8 text without control characters")
	}
	return nil
}
