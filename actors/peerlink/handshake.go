package peerlink

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
)

// Hello is how a node introduces itself. ClusterID is "" while it has no cluster.
type Hello struct {
	ClusterID string          `json:"ClusterID"`
	Node      kafka.NodeID    `json:"Node"`
	Replica   wal.ReplicaID   `json:"Replica"` // registration number; 0: none
	Directory wal.DirectoryID `json:"Directory"`
	Bootstrap bool            `json:"Bootstrap"`
	Peers     []PeerAddr      `json:"Peers"`               // of --peers, by id
	Row       cluster.Node    `json:"Row"`                 // how it wants to be registered
	Joining   bool            `json:"Joining"`             // it dials even with the higher id: it wants to join, or was not dialed in time
	Secured   bool            `json:"Secured"`             // it has a --cluster-secret
	Lost      string          `json:"Lost,omitempty"`      // --lost-directory
	Describes bool            `json:"Describes,omitempty"` // it answers kindDescribe
	Nonce     [16]byte        `json:"Nonce"`
	// For is set if the address was a guess: any other node closes the connection without complaint.
	For *kafka.NodeID `json:"For,omitempty"`
	// Incarnation differs between processes, even on copies of one directory.
	Incarnation int64 `json:"Incarnation,omitempty"`
	// Restore is set by a blank node with --restore-from. Older releases ignore it.
	Restore *config.Excerpt `json:"Restore,omitempty"`
}

// PeerAddr is an entry of --peers.
type PeerAddr struct {
	ID   kafka.NodeID `json:"ID"`
	Addr string       `json:"Addr"`
}

// AddrOf returns a node's address in the sender's --peers, or "".
func (h *Hello) AddrOf(id kafka.NodeID) string {
	for _, p := range h.Peers {
		if p.ID == id {
			return p.Addr
		}
	}
	return ""
}

// Taken returns why a node is refused whose id belongs to a running node with another directory.
func Taken(h *Hello, by wal.DirectoryID) string {
	return fmt.Sprintf("node %d is running with directory %s; choose another --node-id for the node with "+
		"directory %s", h.Node, by, h.Directory)
}

// IsTaken reports whether a refusal says that a running node has the id. The text is the signal, since the first
// release sends nothing else; the metadata leader's refusal begins in the same way.
func IsTaken(why string, id kafka.NodeID) bool {
	return strings.HasPrefix(why, fmt.Sprintf("node %d is running with directory ", id))
}

// answer is the second frame: the hello and the proof of the node that was dialed.
type answer struct {
	Hello Hello  `json:"Hello"`
	Proof []byte `json:"Proof"`
}

type proof struct {
	Proof []byte `json:"Proof"`
}

type refusal struct {
	Why string `json:"Why"`
	Out bool   `json:"Out"` // the peer is no longer a member of the cluster, and with its directory can never be

	Superseded []byte `json:"Superseded,omitempty"` // see Superseded
}

// prove returns an HMAC over both hellos and the role of the prover, so that a proof can be neither
// replayed nor reflected. Without a secret it returns nil. Row.Supports, Row.Listeners, Row.Settings, Describes, For, Restore and
// Incarnation are left out, since older programs lose them when they decode a hello.
func prove(secret, role string, dialer, acceptor *Hello) []byte {
	if secret == "" {
		return nil
	}
	mac := hmac.New(sha256.New, []byte(secret))
	plain := func(h *Hello) *Hello {
		x := *h
		x.Row.Supports, x.Row.Listeners, x.Describes = "", "", false
		x.For, x.Incarnation = nil, 0
		x.Restore = nil
		x.Row.Settings = ""
		return &x
	}
	for _, v := range []any{role, plain(dialer), plain(acceptor)} {
		b := must.JSON(v)
		fmt.Fprintf(mac, "%d:", len(b))
		mac.Write(b)
	}
	return mac.Sum(nil)
}

const (
	roleDialer   = "dialer"
	roleAcceptor = "acceptor"
)

// checkSecret returns why a proof is refused, or "".
func checkSecret(secret, role string, theirs, dialer, acceptor *Hello, given []byte) string {
	switch {
	case secret == "" && theirs.Secured:
		return fmt.Sprintf("node %d has a --cluster-secret, but this node has none", theirs.Node)
	case secret != "" && !theirs.Secured:
		return fmt.Sprintf("node %d has no --cluster-secret, but this node has one", theirs.Node)
	case !hmac.Equal(given, prove(secret, role, dialer, acceptor)):
		return fmt.Sprintf("node %d has a different --cluster-secret", theirs.Node)
	}
	return ""
}

// row returns the peer's registration. If that names no host, it gets the one of its connection.
func (l *Link) row() cluster.Node {
	n := l.theirs.Row
	host, port, err := net.SplitHostPort(n.PeerAddr)
	if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
		if from, _, err := net.SplitHostPort(l.conn.Socket.RemoteAddr()); err == nil {
			n.PeerAddr = net.JoinHostPort(from, port)
		}
	}
	return n
}
