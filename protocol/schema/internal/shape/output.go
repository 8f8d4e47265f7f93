package shape

import (
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// Defaults, names and JSON text occupy no bytes in a payload, so a walk has a byte budget (its room) for producing them.
const (
	baseRoom    = 1 << 20
	roomPerByte = 64
	fieldSize   = 4 // charged for each field of a Struct, with or without a value
)

// MaxScratch is the most bytes or elements of a buffer that is kept for the next walk.
const MaxScratch = 1 << 14

// Output wraps the Visitor of one walk. It converts values to their Target's kind, and tracks the Loss and the remaining
// byte budget.
type Output struct {
	Visitor
	Loss
	Room int
}

// NewOutput returns the Output for a payload.
func NewOutput(v Visitor, payload []byte) Output {
	return Output{Visitor: v, Room: baseRoom + roomPerByte*len(payload)}
}

// Spend takes n bytes of the room.
func (o *Output) Spend(n int) *verdict.PayloadError {
	o.Room -= n
	if o.Room < 0 {
		return &verdict.PayloadError{} // Result replaces it
	}
	return nil
}

// BeginStruct begins a value of t.
func (o *Output) BeginStruct(t *Target) *verdict.PayloadError {
	o.Begin()
	return o.Spend(fieldSize * len(t.Parts))
}

// Text emits bytes that are not in the payload, and charges them to Room.
func (o *Output) Text(b []byte) *verdict.PayloadError {
	err := o.Spend(len(b))
	if err == nil {
		o.Bytes(b)
	}
	return err
}

// Result returns the outcome of a walk that ended with err.
func (o *Output) Result(err *verdict.PayloadError) (Loss, error) {
	if o.Room < 0 {
		return Loss{}, limit.Exceeded("the decoded value exceeds %d bytes plus %d times its encoded size", baseRoom, roomPerByte)
	}
	return o.Loss, err.Err()
}
