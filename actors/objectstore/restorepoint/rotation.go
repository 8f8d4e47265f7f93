package restorepoint

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"chronik/actors/objectstore"
)

const (
	// With Rotation.Spread, rereading a point's packs takes one round for each roundBytes, up to maxRounds.
	roundBytes, maxRounds = 64 << 30, 30
	// The ledger is saved up to ledgerSaves times during a verification, within these bounds on the bytes between saves.
	ledgerSaves, minUnsaved, maxUnsaved = 32, 256 << 10, 16 << 30
	// A verification waits for each save, so it makes at most one per timePerSave. This is an average, since packs
	// that were read ahead are checked in bursts.
	timePerSave = 2 * time.Second
	// afterProblem is how many more bytes a scheduled verification reads before it reports a problem.
	afterProblem = 256 << 20
)

// Rotation makes one verification read the longest unchecked packs first, and save its progress in the store. It needs
// feature level 7.
type Rotation struct {
	// Store is the point's store, for writing.
	Store objectstore.Store
	Now   func() time.Time
	// Interval is the time between scheduled verifications. Each skips the packs that were read in the last half
	// of it. If Interval is 0, all packs are read.
	Interval time.Duration
	// Spread lets a verification of a huge point read only the unchecked packs, and a share of the others.
	Spread bool
	// Suspects are packs that count as unchecked, besides those that stored verdicts name.
	Suspects []string
	// Reported is true if the point is known to be corrupt, so that there is no hurry to report a problem.
	Reported bool
	// SaveError is set if progress could not be saved. The verification continues regardless.
	SaveError error

	ledger             ledger
	packs              map[string]PackCheck // of the point
	unsaved, saveEvery int64
	began              time.Time
	saves              int
	sinceProblem       int64
}

func (u use) inPack() bool { return u.Store == "" && strings.HasPrefix(u.Key, DataDir) }

// load reads the ledger, and forgets the checks of suspect packs.
func (r *Rotation) load(ctx context.Context, s objectstore.Store) error {
	r.ledger.store = r.Store
	if err := r.ledger.load(ctx, s); err != nil {
		return err
	}
	verdicts, err := ReadVerdicts(ctx, s)
	for _, v := range append(verdicts, Verdict{Packs: r.Suspects}) {
		if v.unreadable {
			clear(r.ledger.checks)
		}
		for _, key := range v.Packs {
			delete(r.ledger.checks, key)
		}
	}
	return err
}

// arrange drops the uses that need no reading. It orders the rest: missing and short objects, due packs, other objects.
func (r *Rotation) arrange(x *verification, objects map[string]*storedObject) {
	const broken = -1
	now := r.Now()
	r.packs = map[string]PackCheck{}
	for _, u := range x.uses {
		if u.inPack() {
			r.packs[u.Key] = PackCheck{Time: now, Modified: objects[u.Key].Modified, Bytes: r.packs[u.Key].Bytes + u.Size}
		}
	}
	rank, total := map[string]int{}, int64(0)
	for i, key := range r.ledger.due(r.packs, r.Interval, r.Spread) {
		rank[key] = i
		total += r.packs[key].Bytes
	}
	r.saveEvery = min(max(total/ledgerSaves, minUnsaved), maxUnsaved)
	r.began = now
	for _, u := range x.uses {
		if objects[u.Name()].check(u) != nil {
			rank[u.Name()] = broken
		} else if !u.inPack() && !x.QuickTiered {
			rank[u.Name()] = len(r.packs)
		}
	}
	x.uses = slices.DeleteFunc(x.uses, func(u use) bool {
		_, needed := rank[u.Name()]
		return !needed
	})
	slices.SortStableFunc(x.uses, func(a, b use) int { return cmp.Compare(rank[a.Name()], rank[b.Name()]) })
}

// advance records that x.uses[i] was checked, and reports whether the verification should end early.
func (r *Rotation) advance(ctx context.Context, x *verification, i int) (stop bool) {
	u := x.uses[i]
	_, failed := x.found[u.Name()]
	if len(x.report.Problems) > 0 && !failed {
		r.sinceProblem += u.Size
	}
	last := i+1 == len(x.uses)
	if !last && x.uses[i+1].Key == u.Key {
		return false
	}
	if u.inPack() {
		check := r.packs[u.Key]
		check.Time = r.Now()
		r.unsaved += check.Bytes
		r.ledger.checks[u.Key] = check
		if failed {
			delete(r.ledger.checks, u.Key)
		}
	}
	// Tiered objects are read only to clear a point, which is futile after a problem.
	futile := !r.Reported || !u.inPack()
	stop = r.Interval > 0 && r.sinceProblem > afterProblem && futile
	packsDone := last || stop || !u.inPack()
	allowed := int(r.Now().Sub(r.began).Abs() / timePerSave) // the clock may be set back
	due := r.unsaved >= r.saveEvery && r.saves < allowed
	if due || (packsDone && r.unsaved > 0) {
		r.unsaved = 0
		r.SaveError = r.ledger.save(ctx)
		r.saves++
	}
	return stop
}
