package api

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Responses count in Shared.coldBytes from when their records are chosen, or from when they are encoded, until they
// are written to the socket. Fetches get three quarters of the limit, so that they cannot hold up Metadata.

const (
	// A fetch that finds no memory tries again after memoryBackoff, and gives up after memoryTimeout.
	memoryBackoff = 10 * time.Millisecond
	memoryTimeout = 500 * time.Millisecond
)

// fetchRoom returns the bytes of records that the next fetch may take, besides the one batch that it must have to
// make progress (KIP-74). It is a quarter of what is left, so that slow clients do not use up everything. If it is
// not positive, the fetch must wait.
func (s *Shared) fetchRoom(user string) int {
	return int(s.coldBytes.Room(user, s.Budget.Responses()/4*3) / 4)
}

// largeBatch is the size from which a batch may have to wait for memory.
const largeBatch = 2 << 20

// batchFits reports whether a fetch may begin with a batch of this size. Large ones leave an eighth of the responses'
// memory to other fetches, or a few slow clients would stop them all. No batch waits while responses hold at most half of their
// memory; beyond that, stalled readers are disconnected.
func (s *Shared) batchFits(size int64) bool {
	eighth := s.Budget.Responses() / 8
	return size < largeBatch || s.coldBytes.Load()+min(size, eighth) <= 5*eighth
}

// HoldResponse counts n bytes of an encoded response until release is called, on any goroutine.
func (s *Shared) HoldResponse(user string, n int64) (release func()) {
	s.coldBytes.Add(user, n)
	return func() { s.coldBytes.Add(user, -n) }
}

// ResponseMustWait reports whether a request must not start now, because its response may be much larger than
// itself, and the memory for responses is used up.
func (s *Shared) ResponseMustWait(user string, key int16) bool {
	if limit := s.Budget.Responses(); s.coldBytes.Load() < limit/2 || s.coldBytes.Room(user, limit) > 0 {
		return false
	}
	switch k := kmsg.Key(key); k {
	case kmsg.Metadata, kmsg.OffsetFetch:
		return true
	case kmsg.ListOffsets:
		return false
	default:
		return strings.Contains(k.Name(), "Describe") || strings.HasPrefix(k.Name(), "List")
	}
}

// ProduceMustWait reports whether a user has no memory left for recompressed batches.
func (s *Shared) ProduceMustWait(user string) bool {
	return s.recompressed.Load() > 0 && s.recompressed.Room(user, s.Budget.Requests()/2) <= 0
}

// UnsentFetchMemory returns the memory of the client's fetch responses that wait for its socket. The responses' buffers
// can be twice as large as their records.
func (c *Client) UnsentFetchMemory() int64 { return c.unsent.Load() }

// charge adds n bytes, which may be negative, to the memory of the response being built. Closing the client releases them.
func (c *Client) charge(n int64) {
	c.Shared.coldBytes.Add(c.user, n)
	c.cold += n
}
