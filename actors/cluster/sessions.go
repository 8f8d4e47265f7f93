package cluster

import (
	"errors"
	"maps"
)

// The bounds on Sessions.
const (
	MaxSessions     = 1024
	MaxUserSessions = 16
)

// ErrTooManySessions refuses a user's first session in a full table.
var ErrTooManySessions = errors.New("too many sessions; try again later")

// Session is a login to the web console. Key decrypts the credential in the browser's token, so neither is of use
// without the other.
type Session struct {
	User string `json:"User"`
	Key  []byte `json:"Key,omitempty"`
	// Expiry is in Unix milliseconds.
	Expiry int64 `json:"Expiry"`
}

// Sessions is an immutable table of sessions by id.
type Sessions map[string]Session

// SessionChange changes Sessions. Any change also removes the sessions that have expired by Now.
type SessionChange struct {
	Now int64  `json:"Now"`
	ID  string `json:"ID,omitempty"`
	// One of these is set. Extend is a later expiry; it never revives a session.
	Begin   *Session `json:"Begin,omitempty"`
	Extend  int64    `json:"Extend,omitempty"`
	End     bool     `json:"End,omitempty"`
	EndUser string   `json:"EndUser,omitempty"`
}

// Decide returns the entries that a change replaces. A zero Session is a removal. A user at the limit loses the
// session that would expire first.
func (s Sessions) Decide(c SessionChange) (Sessions, error) {
	out, own, idlest := Sessions{}, 0, ""
	for id, x := range s {
		switch {
		case x.Expiry <= c.Now || x.User == c.EndUser || c.End && id == c.ID:
			out[id] = Session{}
		case id == c.ID && c.Extend > x.Expiry:
			x.Expiry = c.Extend
			out[id] = x
		case c.Begin != nil && x.User == c.Begin.User && id != c.ID:
			own++
			if first := s[idlest].Expiry; own == 1 || x.Expiry < first || x.Expiry == first && id < idlest {
				idlest = id
			}
		}
	}
	if c.Begin == nil {
		return out, nil
	}
	switch full := len(s)-len(out) >= MaxSessions; {
	case full && own == 0:
		return nil, ErrTooManySessions
	case full || own >= MaxUserSessions:
		out[idlest] = Session{}
	}
	out[c.ID] = *c.Begin
	return out, nil
}

// With returns the table with the entries of Decide, or nil if that is empty.
func (s Sessions) With(entries Sessions) Sessions {
	out := Sessions{}
	maps.Copy(out, s)
	maps.Copy(out, entries)
	maps.DeleteFunc(out, func(_ string, x Session) bool { return x.Expiry == 0 })
	if len(out) == 0 {
		return nil
	}
	return out
}

// HasUser reports whether a user has a session.
func (s Sessions) HasUser(user string) bool {
	for _, x := range s {
		if x.User == user {
			return true
		}
	}
	return false
}
