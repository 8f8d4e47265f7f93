package ticket

import (
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

const (
	metadataTimeout = 3 * time.Second
	// probeEvery is how often a node without a metadata leader lets a request wait for one.
	probeEvery = 10 * time.Second
)

// ErrNoQuorum means that the node can neither change sessions nor tell that one does not exist.
var ErrNoQuorum = errors.New("this node cannot reach the metadata leader; try again")

// Store keeps sessions in the cluster's metadata. If a session cannot be stored there, because there is no quorum or the
// feature level is too low, the session is local to this node: the console is needed most when the cluster is unhealthy.
type Store struct {
	node *actors.Node

	mu     sync.Mutex
	local  cluster.Sessions
	probed time.Time // when CatchUp last failed; zero after a success
}

// NewStore returns a Store for a node that has started.
func NewStore(node *actors.Node) *Store { return &Store{node: node} }

// CatchUp reports whether the node has applied every login, logout and password change that has been confirmed.
func (s *Store) CatchUp() bool {
	caught := s.node.AwaitCommand(message.CmdBarrier, nil, metadataTimeout).Caught()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probed = time.Time{}
	if !caught {
		s.probed = time.Now()
	}
	return caught
}

// CutOff reports whether CatchUp has failed so recently that a request need not wait for it.
func (s *Store) CutOff() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.probed) < probeEvery
}

// Get returns a session and whether it is local to this node, or the zero Session for an unknown id.
func (s *Store) Get(id string) (_ cluster.Session, local bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found, ok := s.local[id]; ok {
		return found, true
	}
	return s.node.View.Image().Sessions[id], false
}

// Change applies a change to a local session, or to those of the cluster.
func (s *Store) Change(c cluster.SessionChange, local bool) error {
	if local {
		s.mu.Lock()
		defer s.mu.Unlock()
		entries, err := s.local.Decide(c)
		s.local = s.local.With(entries)
		return err
	}
	trusted := s.node.Expiry().Now // ignores a recent jump of the clock
	c.Node, c.Now = s.node.Self(), min(c.Now, trusted.UnixMilli())
	switch s.node.AwaitCommand(message.CmdAlterSessions, must.JSON(c), metadataTimeout).Reason {
	case kerror.None:
		return nil
	case kerror.PolicyViolation:
		return cluster.ErrTooManySessions
	}
	return ErrNoQuorum
}

// Begin stores a session under a new id.
func (s *Store) Begin(x cluster.Session, now time.Time) (id string, local bool, err error) {
	c := cluster.SessionChange{Now: now.UnixMilli(), ID: rand.Text(), Begin: &x}
	if s.node.View.Image().AtLeast(cluster.Level4) && !s.CutOff() {
		if err := s.Change(c, false); !errors.Is(err, ErrNoQuorum) {
			return c.ID, false, err
		}
		c.ID = rand.Text() // the first may still be committed, and would outlive a local logout
	}
	return c.ID, true, s.Change(c, true)
}
