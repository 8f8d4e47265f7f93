package restorepoint

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"chronik/protocol/textfile"
)

// minKey is the least length of a key file's content. It is not a password: nothing slows down guessing.
const minKey = 32

// ErrKey means that credentials cannot be decrypted since the key is missing, or is another one.
var ErrKey = errors.New("wrong or missing backup key")

// Key encrypts the credentials in restore points. A nil *Key decrypts nothing.
type Key struct {
	secret []byte
	// spellings are the keys that result from saving the same text with other encodings or line endings. They are used
	// only to decrypt, since release 0.4.0 must be able to open data sealed with the same key file.
	spellings []*Key
}

// Sealed is data that is encrypted with AES-256-GCM, under a key that HKDF-SHA256 derives from Key and Salt.
type Sealed struct {
	KeyID string `json:"KeyID"`
	Salt  []byte `json:"Salt"`
	Data  []byte `json:"Data"`
}

// ReadKey reads a key file with read. It returns nil if the name is empty.
func ReadKey(read func(name string) ([]byte, error), name string) (*Key, error) {
	if name == "" {
		return nil, nil
	}
	b, err := read(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the backup key: %w", err)
	}
	raw := bytes.TrimSpace(b)
	if len(raw) < minKey {
		return nil, fmt.Errorf("the backup key in %s has %d bytes, but needs %d; create one with "+
			"`head -c 32 /dev/urandom | base64`", name, len(raw), minKey)
	}
	text := strings.TrimSpace(strings.Join(textfile.Lines(b), "\n"))
	return &Key{secret: raw, spellings: savedAs(text)}, nil
}

// savedAs returns the keys of a text that is saved with either line ending, and in the encodings of Windows.
func savedAs(text string) (keys []*Key) {
	encodings := []encoding.Encoding{unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)}
	for _, newline := range []string{"\n", "\r\n"} {
		for _, end := range []string{"", newline} {
			for _, e := range encodings {
				saved, _ := e.NewEncoder().Bytes([]byte(strings.ReplaceAll(text, "\n", newline) + end)) // invalid bytes are replaced
				keys = append(keys, &Key{secret: bytes.TrimSpace(saved)})
			}
		}
	}
	return keys
}

func (k *Key) derive(salt []byte, purpose string) []byte {
	b, err := hkdf.Key(sha256.New, k.secret, salt, "chronik restore point "+purpose, 32)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return b
}

// ID identifies the key without revealing it.
func (k *Key) ID() string { return hex.EncodeToString(k.derive(nil, "key id")[:6]) }

func (k *Key) cipher(salt []byte) cipher.AEAD {
	block, err := aes.NewCipher(k.derive(salt, "credentials"))
	if err != nil {
		panic("BUG: " + err.Error())
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return aead
}

// Seal encrypts data for the point with an id.
func (k *Key) Seal(data []byte, id string) *Sealed {
	salt := make([]byte, 32)
	_, _ = rand.Read(salt) // it never fails
	return &Sealed{KeyID: k.ID(), Salt: salt, Data: k.cipher(salt).Seal(nil, nil, data, []byte(id))}
}

// Open decrypts what Seal returned for the same id.
func (k *Key) Open(s *Sealed, id string) ([]byte, error) {
	if k == nil {
		return nil, fmt.Errorf("%w: its credentials are encrypted with key %.16q; set backup.encryption.key.file",
			ErrKey, s.KeyID)
	}
	candidates := append([]*Key{k}, k.spellings...)
	match := slices.IndexFunc(candidates, func(c *Key) bool { return c.ID() == s.KeyID })
	if match < 0 {
		return nil, fmt.Errorf("%w: its credentials are encrypted with key %.16q, but the key file has key %q",
			ErrKey, s.KeyID, k.ID())
	}
	data, err := candidates[match].cipher(s.Salt).Open(nil, nil, s.Data, []byte(id))
	if err != nil {
		return nil, fmt.Errorf("its encrypted credentials are %w", ErrCorrupt)
	}
	return data, nil
}
