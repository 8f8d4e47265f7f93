package replicaload

import "chronik/wal"

// PollID is unique in the life of a cluster.
type PollID struct {
	Term wal.Term `json:"Term"`
	Seq  uint64   `json:"Seq"`
}

// Poll asks a node for what has changed since the report with the id Have.
type Poll struct {
	ID   PollID `json:"ID"`
	Have PollID `json:"Have"`
}

// Report is the response to a Poll, and carries the poll's ID.
type Report struct {
	ID PollID `json:"ID"`
	// Reset discards the rows of earlier reports. More asks for another poll.
	Reset    bool      `json:"Reset,omitempty"`
	More     bool      `json:"More,omitempty"`
	Rows     []Row     `json:"Rows,omitempty"`
	Disk     DiskSpace `json:"Disk"`
	Diverged []string  `json:"Diverged,omitempty"`
}

// Row is the load of one replica.
type Row struct {
	Group   wal.GroupID `json:"G"`
	Bytes   int64       `json:"B,omitempty"` // or Gone
	Traffic int64       `json:"T,omitempty"`
}
