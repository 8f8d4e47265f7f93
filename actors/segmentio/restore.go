package segmentio

import (
	"errors"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal"
)

// restoreOn makes the writer continue with an index.
type restoreOn struct{}

// restore has the segment writer rebuild a damaged index. That needs no peer, and is done in pieces between
// the writer's rounds.
func (w *Writer) restore(ctx actor.Context, m *message.RestoreIndex) {
	w.restores = append(w.restores, m)
	if len(w.restores) == 1 {
		ctx.Send(ctx.Self(), &restoreOn{})
	}
}

// beginRestore returns the function that does the next piece, or why the index cannot be rebuilt.
func (w *Writer) beginRestore(m *message.RestoreIndex) (step func() (n int, done bool, why string, err error), why string) {
	if m.Txns {
		x, why := w.segments.RestoreTxns(m.Group, m.Base, m.Generation)
		return func() (int, bool, string, error) { return w.segments.StepRestore(x) }, why
	}
	x, why := w.segments.RestoreIndex(m.Group, m.Base, m.Generation)
	return func() (int, bool, string, error) { return w.segments.StepIndex(x) }, why
}

func (w *Writer) restoreOn(ctx actor.Context) {
	m := w.restores[0]
	why := ""
	if w.restoring == nil {
		w.restoring, why = w.beginRestore(m)
	}
	n, done := 0, false
	if why == "" {
		var err error
		n, done, why, err = w.restoring()
		if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) { // it must be repaired first
			report(ctx, w.node, m.Group, damage)
			why = damage.Error()
		} else if err != nil {
			w.node.Env.Fatal("FATAL: cannot write segments: " + err.Error())
			return
		}
	}
	if done || why != "" {
		ctx.Send(m.Owner, &message.IndexRestored{Incarnation: m.Incarnation, Base: m.Base, Generation: m.Generation, Txns: m.Txns, Why: why, Result: w.segments.Result(m.Group)})
		w.restores[0], w.restoring = nil, nil
		if w.restores = w.restores[1:]; len(w.restores) == 0 {
			return
		}
	}
	answerLater(ctx, w.node, w.node.Pace(background.Repair, n), ctx.Self(), &restoreOn{})
}
