package group

import (
	"bytes"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newMemberJoinTimeout bounds how long a member that does not know its generation yet is kept while its
// JoinGroup is parked. Such a member sends no heartbeats, and its connection may be gone.
const newMemberJoinTimeout = 5 * time.Minute

// protocol is one assignment protocol that a member offers, with its subscription.
type protocol struct {
	name     string
	metadata []byte
}

// member is one member of a group. join and sync are its parked calls, or nil. Slices are never modified
// once set.
type member struct {
	id               string
	instance         *string // group.instance.id of a static member (KIP-345), else nil
	clientID         string
	clientHost       string
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration
	protocols        []protocol // in the member's order of preference
	assignment       []byte
	join, sync       *call
	// unknown is set from the first JoinGroup until one is answered. Until then the member does not know
	// its generation, and maybe not even its id, and sends no heartbeats.
	unknown bool
}

func (m *member) static() bool { return m.instance != nil }

// waiting reports whether the member waits for a response. It then need not send heartbeats, unless it does
// not know its generation yet: that one is removed after newMemberJoinTimeout.
func (m *member) waiting() bool { return !m.unknown && (m.join != nil || m.sync != nil) }

func (m *member) metadata(name string) []byte {
	for _, p := range m.protocols {
		if p.name == name {
			return p.metadata
		}
	}
	return nil
}

// offers reports whether a JoinGroup brings exactly the protocols that the member already has.
func (m *member) offers(ps []protocol) bool {
	if len(ps) != len(m.protocols) {
		return false
	}
	for i, p := range ps {
		if p.name != m.protocols[i].name || !bytes.Equal(p.metadata, m.protocols[i].metadata) {
			return false
		}
	}
	return true
}

// update sets the member's protocols and timeouts from a JoinGroup.
func (m *member) update(req *kmsg.JoinGroupRequest) {
	m.protocols = protocolsOf(req)
	m.sessionTimeout = millis(req.SessionTimeoutMillis)
	m.rebalanceTimeout = rebalanceTimeoutOf(req)
}

func protocolsOf(req *kmsg.JoinGroupRequest) []protocol {
	ps := make([]protocol, len(req.Protocols))
	for i, p := range req.Protocols {
		ps[i] = protocol{name: p.Name, metadata: p.Metadata}
	}
	return ps
}

// rebalanceTimeoutOf returns the rebalance timeout of a JoinGroup. In version 0 the session timeout serves
// as both.
func rebalanceTimeoutOf(req *kmsg.JoinGroupRequest) time.Duration {
	if req.Version == 0 {
		return millis(req.SessionTimeoutMillis)
	}
	return millis(req.RebalanceTimeoutMillis)
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

func (m *member) String() string {
	if m.static() {
		return fmt.Sprintf("member %s (%s, static %s)", m.id, m.clientID, *m.instance)
	}
	return fmt.Sprintf("member %s (%s)", m.id, m.clientID)
}
