package coordinator

import "chronik/protocol/kerror"

// Reads are replies from memory that wait for a read barrier. A node that no longer leads may not know it
// yet, and its state may be outdated. Each reply therefore waits for a barrier that was requested after
// the client's request had arrived.
type Reads struct {
	log     *Log
	waiting []func(kerror.Code) // for the next barrier
	asked   []func(kerror.Code) // for the barrier that is under way
	deposed func()
}

// NewReads returns the Reads of a shard. If a barrier fails, deposed is called, which must stop the Loader and call Fail.
func NewReads(log *Log, deposed func()) Reads { return Reads{log: log, deposed: deposed} }

// Len returns the number of replies that wait.
func (r *Reads) Len() int { return len(r.waiting) + len(r.asked) }

// Add has answer called once: with None when it is certain that this node leads, otherwise by Fail.
func (r *Reads) Add(answer func(kerror.Code)) {
	r.waiting = append(r.waiting, answer)
	r.ask()
}

func (r *Reads) ask() {
	if len(r.asked) == 0 && len(r.waiting) > 0 {
		r.asked, r.waiting = r.waiting, nil
		r.log.Barrier(r.passed)
	}
}

// passed sends the replies that waited for the barrier, and requests the next one if necessary.
func (r *Reads) passed(leads bool) {
	if !leads {
		r.deposed()
		return
	}
	asked := r.asked
	r.asked = nil
	for _, answer := range asked {
		answer(kerror.None)
	}
	r.ask()
}

// Fail answers everything that waits with an error.
func (r *Reads) Fail(code kerror.Code) {
	all := append(r.asked, r.waiting...)
	r.asked, r.waiting = nil, nil
	for _, answer := range all {
		answer(code)
	}
}
