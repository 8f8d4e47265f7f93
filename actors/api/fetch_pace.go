package api

import "time"

// paceWindow is for how long a response should keep its consumer busy while responses pile up.
const paceWindow = time.Second

// fetchPace measures how fast a consumer takes records, from one response to its next fetch. A large response gains a slow
// consumer nothing, and holds memory, mappings and pinned pages for long.
type fetchPace struct {
	sent      int // bytes of records in the last response, until the next fetch
	sentAt    time.Duration
	perWindow float64 // bytes per paceWindow; 0 until it is known
}

func (p *fetchPace) answered(bytes int, now time.Duration) { p.sent, p.sentAt = bytes, now }

func (p *fetchPace) asked(now time.Duration) {
	if p.sent > 0 {
		p.perWindow = float64(p.sent) * float64(paceWindow) / float64(max(now-p.sentAt, 1))
		p.sent = 0
	}
}

// responsesPileUp reports whether responses hold an eighth of their memory.
func (s *Shared) responsesPileUp() bool { return s.coldBytes.Load() >= s.Budget.Responses()/8 }

// pacedRoom returns the part of fetchRoom that a client may take. While responses pile up, that is what the client takes in
// paceWindow, or an equal share of half the fetches' memory if that is larger. Without the share, a client with a fixed
// delay per fetch would get less each time. A client of unknown pace gets a sixty-fourth of the responses' memory.
func (c *Client) pacedRoom() int {
	s := c.Shared
	room := s.fetchRoom(c.user)
	switch {
	case !s.responsesPileUp():
		return room
	case c.pace.perWindow == 0:
		return min(room, int(s.Budget.Responses()/64))
	}
	share := s.Budget.Responses() / 8 * 3 / (s.unsentFetches.Load() + 1)
	return int(min(float64(room), max(c.pace.perWindow, float64(share))))
}

// mayMap reports whether a client's batches may be in mappings. While responses pile up, only fast clients get mappings.
func (c *Client) mayMap() bool {
	return !c.Shared.responsesPileUp() || c.pace.perWindow >= float64(c.Shared.Budget.Responses()/16)
}
