package budget

// Pressure says how close the measured live heap is to its limit. It is the backstop for wrong estimates, and for
// shares that are full at the same time.
type Pressure int32

const (
	// NoPressure is the usual state.
	NoPressure Pressure = iota
	// Shedding makes replicas flush early, and keep nothing for followers.
	Shedding
	// Throttling also slows producers down. It never stops them, since the memory may be held by something else.
	Throttling
)

// PressureAt returns the pressure for a live heap of some bytes. A level ends lower than it begins, so that it does
// not flap.
func (b Budget) PressureAt(live int64, current Pressure) Pressure {
	percent := live * 100 / b.Heap()
	switch {
	case percent >= 95, percent >= 90 && current == Throttling:
		return Throttling
	case percent >= 85, percent >= 75 && current != NoPressure:
		return Shedding
	}
	return NoPressure
}
