package peerlink

import (
	"errors"
	"fmt"

	"chronik/protocol/must"
)

// frameVersion is the version of the format of all frames. A node refuses other versions.
const frameVersion = 1

// The kinds of frames.
const (
	kindHello = 1 + iota
	kindAnswer
	kindProof
	kindRefuse
	kindPing
	kindRaft
	kindGossip
	kindForward
	kindForwardReply
	kindAdopt
	kindSegmentRequest
	kindSegmentChunk
	kindMove
	kindTransaction
	kindShare
	kindDescribe
	kindDescribed
	kindBackup
	kindStatus
	kindRelay
	kindAutopilot
	kindRegistry
	kindOffer
	kindReceipt
)

// maxFrame is the largest frame that a peer may send, in bytes. Batches of Raft messages are much smaller.
const maxFrame = 256 << 20

// maxHandshakeFrame is the largest frame before a link is up, in bytes.
const maxHandshakeFrame = 256 << 10

// maxBatch is the size of a batch of Raft messages, in bytes, from which on the rest goes into another
// frame.
const maxBatch = 1 << 20

var errVersion = errors.New("unsupported peer frame version")

func open(frame []byte) (kind byte, body []byte, err error) {
	if len(frame) < 2 {
		return 0, nil, errMalformed
	}
	if frame[0] != frameVersion {
		return 0, nil, fmt.Errorf("%w %d", errVersion, frame[0])
	}
	return frame[1], frame[2:], nil
}

func encodeJSON(kind byte, v any) []byte {
	return append([]byte{frameVersion, kind}, must.JSON(v)...)
}
