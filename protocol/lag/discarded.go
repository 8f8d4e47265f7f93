package lag

// Discarded sums up records of a partition that a share group gave up at its delivery limit, without dead letters.
type Discarded struct {
	Records     int64
	First, Last int64 // the lowest and highest of their offsets
}

// Plus adds more, which must not be empty.
func (d Discarded) Plus(more Discarded) Discarded {
	if d.Records == 0 {
		return more
	}
	return Discarded{d.Records + more.Records, min(d.First, more.First), max(d.Last, more.Last)}
}
