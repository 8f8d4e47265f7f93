package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
)

// Types of operations.
const (
	OK   = "ok"   // applied
	Fail = "fail" // certainly not applied: refused before anything was appended, or aborted
	Info = "info" // unknown whether it was applied
)

// Names of operations.
const (
	Send      = "send"
	Poll      = "poll"
	Txn       = "txn" // sends and polls that are committed together
	Assign    = "assign"
	Subscribe = "subscribe"
	Latest    = "latest"  // ListOffsets of the log's end
	Commit    = "commit"  // an offset commit of a group
	Fetched   = "fetched" // a group's committed offset
	Create    = "create"  // of the topics in Keys; fail: they existed
	Delete    = "delete"  // of the topics in Keys; fail: they did not exist
	Topics    = "topics"  // Metadata of all topics, which are in Keys
	Final     = "final"   // a read of the whole log by a new client, when all others have ended
	Nemesis   = "nemesis" // a fault of the cluster, described by What
)

// Op is one completed operation of a client. A client that continues after a crash counts as a new process.
type Op struct {
	Index   int      `json:"i"`
	Began   int64    `json:"t0,omitempty"` // monotonic nanoseconds; both 0: unknown
	Ended   int64    `json:"t,omitempty"`
	Process int      `json:"p"`
	Type    string   `json:"type"`
	F       string   `json:"f"`
	Ops     []Mop    `json:"ops,omitempty"`
	Keys    []string `json:"keys,omitempty"` // assigned by assign or subscribe; or names of topics
	Rebal   []string `json:"reb,omitempty"`  // keys that were rebalanced during the poll
	// ReadCommitted is set for polls with isolation level read_committed. Ending is when the commit of a
	// transaction was requested.
	ReadCommitted bool   `json:"rc,omitempty"`
	Ending        int64  `json:"te,omitempty"`
	What          string `json:"what,omitempty"`
}

// Mop is one part of an operation: a poll of any number of keys if Polled is set, otherwise a send, whose
// Offset is -1 if unknown. For latest and fetched, Offset is the response; for commit, the committed offset.
// The key of a log is TOPIC-PARTITION, that of a group's offset GROUP/TOPIC-PARTITION. Values are unique
// within a history.
type Mop struct {
	Key    string
	Value  int64
	Offset int64
	// From and FromOffset are the key and offset of the record that the sent one is a copy of; From is "" if
	// it is none.
	From       string
	FromOffset int64
	Polled     map[string][][2]int64 // key to pairs of offset and value, in the order of reading
}

// UnmarshalJSON parses ["s",key,value,offset], ["s",key,value,offset,from,fromOffset] for a copy, or
// ["p",{key:[[offset,value],...]}].
func (m *Mop) UnmarshalJSON(b []byte) error {
	var raw []json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil {
		return err
	}
	var kind string
	if len(raw) > 0 {
		if err := json.Unmarshal(raw[0], &kind); err != nil {
			return err
		}
	}
	switch {
	case kind == "s" && (len(raw) == 4 || len(raw) == 6):
		for i, to := range []any{&m.Key, &m.Value, &m.Offset, &m.From, &m.FromOffset}[:len(raw)-1] {
			if err := json.Unmarshal(raw[i+1], to); err != nil {
				return err
			}
		}
		return nil
	case kind == "p" && len(raw) == 2:
		m.Polled = map[string][][2]int64{}
		return json.Unmarshal(raw[1], &m.Polled)
	}
	return fmt.Errorf(`want ["s",key,value,offset] or ["p",{key:[[offset,value]]}], got %s`, b)
}

// MarshalJSON is the inverse of UnmarshalJSON.
func (m Mop) MarshalJSON() ([]byte, error) {
	switch {
	case m.Polled != nil:
		return json.Marshal([]any{"p", m.Polled})
	case m.From != "":
		return json.Marshal([]any{"s", m.Key, m.Value, m.Offset, m.From, m.FromOffset})
	}
	return json.Marshal([]any{"s", m.Key, m.Value, m.Offset})
}

// Read parses a history with lines of at most 16 MiB.
func Read(r io.Reader) ([]Op, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 16<<20)
	var h []Op
	for n := 1; lines.Scan(); n++ {
		var op Op
		if err := json.Unmarshal(lines.Bytes(), &op); err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		switch op.Type {
		case OK, Fail, Info:
		default:
			return nil, fmt.Errorf("line %d: invalid type %q; use ok, fail or info", n, op.Type)
		}
		switch op.F {
		case Send, Poll, Txn, Assign, Subscribe, Latest, Commit, Fetched, Create, Delete, Topics, Final, Nemesis:
		default:
			return nil, fmt.Errorf("line %d: unknown operation %q", n, op.F)
		}
		if op.F == Latest && op.Type == OK && len(op.Ops) == 0 {
			return nil, fmt.Errorf("line %d: latest operation has no result", n)
		}
		h = append(h, op)
	}
	return h, lines.Err()
}

// Write writes a history with one operation per line.
func Write(w io.Writer, h []Op) error {
	e := json.NewEncoder(w)
	for i := range h {
		if err := e.Encode(&h[i]); err != nil {
			return err
		}
	}
	return nil
}
