package api

import "time"

// paceWindow is for how long a response should keep its consumer busy while response memory is contended.
const paceWindow = 250 * time.Millisecond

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

// pacedRoom returns the part of fetchRoom that a client may take. Once responses hold an eighth of their memory, that is
// what the client takes in paceWindow, but at least a sixty-fourth of the memory. slow is true if its pace is below that
// minimum, or unknown.
func (c *Client) pacedRoom() (room int, slow bool) {
	s := c.Shared
	room, least := s.fetchRoom(c.user), float64(s.Budget.Responses()/64)
	if s.coldBytes.Load() < s.Budget.Responses()/8 {
		return room, false
	}
	return int(min(float64(room), max(c.pace.perWindow, least))), c.pace.perWindow < least
}
