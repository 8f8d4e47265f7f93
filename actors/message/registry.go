package message

import "chronik/wal"

// PeerRegistry is a message between the schema registries of two nodes. It needs feature level 4.
type PeerRegistry struct {
	From wal.ReplicaID // set by the link
	Body []byte
}
