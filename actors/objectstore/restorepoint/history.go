package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/objectstore"
)

// MaxSkew is how far two clocks may differ before one counts as wrong.
const MaxSkew = 15 * time.Minute

// Entry is a point in a History.
type Entry struct {
	ID string
	// Manifest is nil if it cannot be read, and Err says why.
	Manifest *Manifest
	Err      error
	// Time is when the point was taken. If the store's clock contradicts that time, it is the manifest's modification time.
	// For an unreadable manifest, the time comes from the id.
	Time time.Time
	// OnlyCopy is true if the manifest is missing, and its copy was read.
	OnlyCopy bool

	stored   time.Time
	sequence uint64
	cold     bool // the manifest is listed in an archive tier, so it may be offline
}

// History is the points of a prefix in the order in which they were taken. It is immutable.
type History []Entry

// ReadHistory lists the points. It reads only the manifests that known lacks, or that may have become unreadable.
func ReadHistory(ctx context.Context, s objectstore.Store, known History) (History, error) {
	listed, err := listPoints(ctx, s)
	if err != nil {
		return nil, err
	}
	manifests := map[string]Entry{}
	for _, e := range known {
		manifests[e.ID] = e
	}
	ids := slices.Sorted(maps.Keys(listed))
	loaded, err := loadAll(ctx, s, slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return manifests[id].Manifest != nil && !listed[id].OnlyCopy && !listed[id].cold
	}))
	if err != nil {
		return nil, err
	}
	for _, e := range loaded {
		manifests[e.ID] = e
	}
	var h History
	for _, id := range ids {
		e := listed[id]
		e.Manifest, e.Err = manifests[id].Manifest, manifests[id].Err
		switch {
		case errors.Is(e.Err, ErrNoPoint): // it was just deleted
			continue
		case e.Err != nil:
			e.Time = beganExactly(id)
		default:
			e.Time, e.sequence = e.Manifest.Time, e.Manifest.Sequence
		}
		if !e.stored.IsZero() && e.Time.Sub(e.stored) > MaxSkew {
			e.Time = e.stored
		}
		h = append(h, e)
	}
	h.sort()
	return h, nil
}

// loadAll reads manifests in parallel. It fails only if the store does; other errors are in the entries.
func loadAll(ctx context.Context, s objectstore.Store, ids []string) (_ []Entry, err error) {
	entries, group := make([]Entry, len(ids)), objectstore.Group{Width: parallelReads}
	for i := 0; i < len(ids) && err == nil; i++ {
		e := &entries[i]
		e.ID = ids[i]
		err = group.Go(ctx, 0, func(ctx context.Context) { e.Manifest, e.Err = Load(ctx, s, e.ID) }, func() error {
			if storeFailed(e.Err) {
				return e.Err
			}
			return nil
		})
	}
	return entries, group.Wait(ctx, err)
}

// sort orders by sequence number. Time places only the points that have none, or are unreadable.
func (h History) sort() {
	slices.SortStableFunc(h, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	highest := uint64(0)
	for i := range h {
		highest = max(highest, h[i].sequence)
		if h[i].Manifest == nil {
			h[i].sequence = highest
		} else if h[i].sequence == 0 && highest > 0 {
			h[i].sequence = h[:i].lastUnawareOf(h[i].ID)
		}
	}
	slices.SortStableFunc(h, func(a, b Entry) int { return cmp.Compare(a.sequence, b.sequence) })
	for i := 1; i < len(h); i++ {
		if before := h[i-1].Time; before.Sub(h[i].Time) > MaxSkew && h[i].stored.After(before) {
			h[i].Time = h[i].stored
		}
	}
}

// lastUnawareOf returns the highest sequence number among the points that began before the unnumbered point id existed.
// Unnumbered points can follow numbered ones if the cluster is rolled back to copied data directories and an older
// release.
func (h History) lastUnawareOf(id string) (sequence uint64) {
	for _, e := range h {
		if m := e.Manifest; m != nil && m.Follows < id {
			sequence = max(sequence, m.Sequence)
		}
	}
	return sequence
}

// End returns the highest sequence number, and the highest id of a point without one.
func (h History) End() (sequence uint64, unnumbered string) {
	for _, e := range h {
		if m := e.Manifest; m != nil && m.Sequence > 0 {
			sequence = max(sequence, m.Sequence)
		} else {
			unnumbered = max(unnumbered, e.ID)
		}
	}
	return sequence, unnumbered
}

// HiddenSequence returns an upper bound for the sequence numbers of the unreadable points, or 0 if there are none. A new
// point must exceed it, or it would count as older once they are readable again. Points take over a millisecond each, so
// their numbers never overtake the time.
func (h History) HiddenSequence() (bound uint64) {
	for _, e := range h {
		if e.Manifest == nil {
			bound = max(bound, uint64(max(0, e.Time.UnixMilli()))) + 1
		}
	}
	return bound
}

// With returns the history with a point that was just taken.
func (h History) With(m *Manifest) History {
	others := slices.DeleteFunc(slices.Clone(h), func(e Entry) bool { return e.ID == m.ID })
	return append(others, Entry{ID: m.ID, Manifest: m, Time: m.Time, sequence: m.Sequence})
}

// Last returns the newest readable point that matches, or the zero Entry.
func (h History) Last(matches func(*Manifest) bool) Entry {
	for _, e := range slices.Backward(h) {
		if e.Manifest != nil && matches(e.Manifest) {
			return e
		}
	}
	return Entry{}
}

// Newest returns the newest readable point, or the zero Entry.
func (h History) Newest() Entry { return h.Last(func(*Manifest) bool { return true }) }

// Find returns the newest point that was taken at or before a time, or the newest of all if the time is zero. It
// fails rather than skip a manifest that it cannot read.
func Find(ctx context.Context, s objectstore.Store, at time.Time) (*Manifest, error) {
	h, err := ReadHistory(ctx, s, nil)
	if err != nil {
		return nil, err
	}
	if len(h) == 0 {
		return nil, fmt.Errorf("%w under this prefix", ErrNoPoint)
	}
	for _, e := range slices.Backward(h) {
		if at.IsZero() || !e.Time.After(at) {
			return e.Manifest, e.Err
		}
	}
	return nil, fmt.Errorf("%w at or before %s; the oldest is %s", ErrNoPoint, at.UTC().Format(time.RFC3339), h[0].ID)
}
