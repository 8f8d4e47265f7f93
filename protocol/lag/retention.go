package lag

// Retention says which offsets of a partition retention has deleted, and which it will delete soon. The zero value has none.
type Retention struct {
	// Retention has deleted the offsets [From, To), the last of them at AtMs. Offsets that were trimmed or compacted away
	// are outside this range, and so are markers and aborted records at the end of the log.
	From int64 `json:"from,omitempty"`
	To   int64 `json:"to,omitempty"`
	AtMs int64 `json:"at_ms,omitempty"`
	// Start is the log start offset that retention set. The offsets [To, Start) were such markers or records.
	Start int64 `json:"start,omitempty"`
	// Offsets below ExpiringTo are in the last fifth of retention.ms or retention.bytes.
	ExpiringTo int64 `json:"expiring_to,omitempty"`
}

// Expired returns how many offsets from a group's own onward retention has deleted.
func (r Retention) Expired(committed int64) int64 {
	if committed < 0 {
		return 0
	}
	return max(r.To-max(r.From, committed), 0)
}

// Expiring returns how many offsets from a group's own onward retention will delete soon. start is the log start offset.
func (r Retention) Expiring(committed, start int64) int64 {
	if committed < 0 {
		return 0
	}
	return max(r.ExpiringTo-max(start, committed), 0)
}

// Unexplained returns how many offsets between a group's own and the log start are not known to have expired. They were
// trimmed, or expired before the partition recorded that.
func (r Retention) Unexplained(committed, start int64) int64 {
	if committed < 0 {
		return 0
	}
	explained := max(min(r.Start, start)-max(r.From, committed), 0)
	return max(start-committed, 0) - explained
}
