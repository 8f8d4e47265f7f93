package wal

// GroupID identifies a Raft group for ever. The metadata log assigns the numbers and never reuses them.
type GroupID uint64

// MetaGroup is the group of the cluster metadata log, `__meta`; partitions have numbers from 2 on.
const MetaGroup GroupID = 1

// Index is a position in a group's Raft log. It is not an offset: entries without records have one too.
type Index uint64

// Term is a Raft term. A partition's leader epoch is its term.
type Term uint64

// ReplicaID is the Raft id of a replica. Its lower half is the registration number of the replica's data
// directory. Its upper half counts the reassignments of the partition: the one that brought the replica
// there, or 0 for an initial replica. So a replica that was removed and comes back has a new Raft id, as it
// must, since it has forgotten its votes.
type ReplicaID uint64

const generationShift = 32

// NewReplicaID is the id of a replica that came to a directory with a generation of the partition's
// assignment.
func NewReplicaID(registration ReplicaID, generation uint32) ReplicaID {
	return registration.Registration() | ReplicaID(generation)<<generationShift
}

// Registration is the registration number of the directory.
func (r ReplicaID) Registration() ReplicaID { return r & (1<<generationShift - 1) }

// Generation is the generation of the partition's assignment that the replica came with.
func (r ReplicaID) Generation() uint32 { return uint32(r >> generationShift) }

// DirectoryID is the random id that a data directory gets when it is formatted (KIP-858).
type DirectoryID [16]byte

// EntryType distinguishes Raft's own entries from data; the values are those of raftpb.
type EntryType uint8

// The kinds of a log entry.
const (
	EntryNormal       EntryType = 0
	EntryConfChange   EntryType = 1
	EntryConfChangeV2 EntryType = 2
)

// Entry is one entry of a group's log. Data never changes after the entry was handed over.
type Entry struct {
	Index Index
	Term  Term
	Type  EntryType
	Data  []byte
	// At is set once the entry is in this node's log, by its owner or by Open.
	At Location
}

// BytesOf returns the size of the entries' data.
func BytesOf(es []Entry) (n int) {
	for i := range es {
		n += len(es[i].Data)
	}
	return n
}

// HardState is what Raft must never forget: term and vote. Commit is a hint.
type HardState struct {
	Term   Term
	Vote   ReplicaID
	Commit Index
}

// Position identifies an entry by index and term.
type Position struct {
	Index Index `json:"Index"`
	Term  Term  `json:"Term"`
}

// Birth is written once, before a group's Raft instance first runs in this directory. It says which group
// this is and, for initial voters only, the configuration that all of them start from. Name is "__meta-0" or
// TOPIC-P; for the metadata log Topic is the zero id.
type Birth struct {
	Group     GroupID
	Name      string
	Topic     [16]byte
	Partition int32
	Voters    []ReplicaID // what the group began with; this replica may be none of them and be added later
	Self      ReplicaID   // this replica; 0: the directory's registration number
}

// Write is one group's part of a round. A nil or empty field means that there is nothing of that kind.
//
//   - Entries are written before HardState.
//   - Reset replaces the whole log by the position of an installed snapshot.
//   - Release says that everything up to this position is durable in segments or a metadata snapshot, and may
//     be removed from the log.
//   - Drop forgets the group.
type Write struct {
	Group     GroupID
	Birth     *Birth
	Entries   []Entry
	HardState *HardState
	Reset     *Position
	Release   *Position
	Drop      bool
	// At is a result: the location of the first entry, once the write is durable.
	At Location
}
