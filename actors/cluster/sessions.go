package cluster

import (
	"errors"
	"maps"
	"strings"

	"chronik/wal"
)

// The bounds on Sessions.
const (
	MaxSessions     = 1024
	MaxUserSessions = 16
)

// CatalogSession is the id prefix of the Iceberg catalog's sessions. MaxUserSessions counts them apart from the
// console's.
const CatalogSession = "catalog-"

// ForCatalog reports whether a session id, or a token that begins with one, is the Iceberg catalog's.
func ForCatalog(id string) bool { return strings.HasPrefix(id, CatalogSession) }

// ErrTooManySessions refuses a user's first session in a full table.
var ErrTooManySessions = errors.New("too many sessions; try again later")

// Session is a login to the web console. Key decrypts the credential in the browser's token, so neither is of use
// without the other.
type Session struct {
	User string `json:"User"`
	Key  []byte `json:"Key,omitempty"`
	// Expiry is in Unix milliseconds, by the clock of Node.
	Expiry int64         `json:"Expiry"`
	Node   wal.ReplicaID `json:"Node,omitempty"`
}

// Sessions is an immutable table of sessions by id.
type Sessions map[string]Session

// SessionChange changes Sessions. Any change also removes the sessions of Node that have expired by Now.
// It leaves those of other nodes, since its clock may be ahead of theirs.
type SessionChange struct {
	Node wal.ReplicaID `json:"Node,omitempty"`
	Now  int64         `json:"Now"`
	ID   string        `json:"ID,omitempty"`
	// One of these is set. Extend is a later expiry; it never revives a session.
	Begin   *Session `json:"Begin,omitempty"`
	Extend  int64    `json:"Extend,omitempty"`
	End     bool     `json:"End,omitempty"`
	EndUser string   `json:"EndUser,omitempty"`
}

// Decide returns the entries that a change replaces. A zero Session is a removal. A user at the limit loses the
// session that would expire first. In a full table, one expired session of any node makes room.
func (s Sessions) Decide(c SessionChange) (Sessions, error) {
	out := Sessions{}
	own := 0
	idlest := ""
	expired := ""
	for id, x := range s {
		switch {
		case (x.Expiry <= c.Now && x.Node == c.Node) || x.User == c.EndUser || (c.End && id == c.ID):
			out[id] = Session{}
		case id == c.ID && c.Extend > x.Expiry && x.Expiry > c.Now:
			x.Expiry, x.Node = c.Extend, c.Node
			out[id] = x
		case c.Begin != nil && x.User == c.Begin.User && id != c.ID && ForCatalog(id) == ForCatalog(c.ID):
			own++
			idlest = s.earlier(idlest, id)
		case x.Expiry <= c.Now:
			expired = s.earlier(expired, id)
		}
	}
	if c.Begin == nil {
		return out, nil
	}
	switch full := len(s)-len(out) >= MaxSessions; {
	case full && own < MaxUserSessions && expired != "":
		out[expired] = Session{}
	case full && own == 0:
		return nil, ErrTooManySessions
	case full || own >= MaxUserSessions:
		out[idlest] = Session{}
	}
	begun := *c.Begin
	begun.Node = c.Node
	out[c.ID] = begun
	return out, nil
}

// earlier returns the id of the session that expires first. a may be "".
func (s Sessions) earlier(a, b string) string {
	if a == "" || s[b].Expiry < s[a].Expiry || (s[b].Expiry == s[a].Expiry && b < a) {
		return b
	}
	return a
}

// With returns a copy of the table with the result of Decide applied, or nil if no session remains.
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
