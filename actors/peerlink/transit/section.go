package transit

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"

	"chronik/actors/message"
	"chronik/wal"
)

// Offer is a Sender's message to the Receiver of its peer. The first one of a stream ends the previous stream.
type Offer struct {
	Stream  uint64   `json:"stream"`
	Section *Section `json:"section,omitempty"`
	// Recalled has, by group, the number up to which appends were sent directly, and must not be delivered again.
	Recalled map[wal.GroupID]uint64 `json:"recalled,omitempty"`
}

// Section locates consecutive appends of a stream in an object.
type Section struct {
	First  uint64 `json:"first"` // the number of its first append; a stream begins with 1
	Object string `json:"object"`
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"`
	Key    []byte `json:"key"`
	// SpanMs is the time over which the appends were gathered.
	SpanMs int64 `json:"span_ms,omitempty"`
}

// Receipt is a Receiver's answer.
type Receipt struct {
	Stream uint64 `json:"stream"`
	// Through is the number up to which all appends were delivered.
	Through uint64 `json:"through,omitempty"`
	// NoMemory or Error end the stream.
	NoMemory bool   `json:"no_memory,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Link is what a Sender and a Receiver need of their peer link.
type Link interface {
	// Offer and Receipt send a message to the peer, in order with its Raft messages.
	Offer(*Offer)
	Receipt(*Receipt)
	// Encode returns an append in the wire format, without copying its entries.
	Encode(*message.RaftMessage) [][]byte
	// Decode reverses Encode for any number of appends, whose entries point into data.
	Decode(data []byte) ([]*message.RaftMessage, error)
	// Deliver passes a copy of a decoded append to its group.
	Deliver(*message.RaftMessage)
	// Resend puts appends before all messages that have not passed Sender.Divert yet.
	Resend([]*message.RaftMessage)
	// Confirmed reports that an append of some size has reached the peer through the store.
	Confirmed(group wal.GroupID, bytes int64)
}

const (
	keySize = 32
	tagSize = 16
)

// nonce can be constant, since each key encrypts only one section.
var nonce [12]byte

func newCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// seal encrypts a section in place with a new key, which it returns. The last tagSize bytes are overwritten.
func seal(section []byte) []byte {
	key := make([]byte, keySize)
	_, _ = rand.Read(key) // it never fails
	aead, err := newCipher(key)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	aead.Seal(section[:0], nonce[:], section[:len(section)-tagSize], nil)
	return key
}

// unseal verifies a section, and decrypts it in place.
func unseal(section, key []byte) ([]byte, error) {
	aead, err := newCipher(key)
	if err != nil {
		return nil, err
	}
	return aead.Open(section[:0], nonce[:], section, nil)
}
