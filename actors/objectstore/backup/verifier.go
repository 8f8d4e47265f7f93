package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"chronik/actors/node/background"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

// firstVerification bounds the wait of a new coordinator, so that restarts cannot put verification off for ever.
const firstVerification = 10 * time.Minute

// verifier verifies points on a schedule, and keeps the results of all verifications.
type verifier struct {
	*host
	corrupt map[string]string // what is wrong, by point
	refused map[string]error  // the points of this round that the store did not let it read
	// passed has the time at which a point's records were last read without a problem.
	passed map[string]time.Time
	// reupload says that a pack is corrupt, so that the next point must not build on earlier ones.
	reupload bool

	last    time.Duration // when the last round began, or the node became the coordinator
	rounds  int
	queue   []string
	retryAt time.Duration
	cancel  func() // of the job; nil if there is none
}

// reset starts the schedule anew.
func (v *verifier) reset() {
	v.last, v.rounds, v.queue = v.now(), 0, nil
	clear(v.refused)
	clear(v.passed)
	if v.cancel != nil {
		v.cancel()
	}
}

func (v *verifier) tick(h restorepoint.History) {
	every := v.node.Config().Backup.VerifyInterval
	if v.rounds == 0 {
		every = min(every, firstVerification)
	}
	if every == 0 || v.cancel != nil || len(h) == 0 || v.now() < v.retryAt {
		return
	}
	if len(v.queue) == 0 && v.now()-v.last >= every {
		v.queue = v.choose(h)
		maps.DeleteFunc(v.refused, func(id string, _ error) bool { return !slices.Contains(v.queue, id) })
		v.last, v.rounds = v.now(), v.rounds+1
	}
	if len(v.queue) > 0 {
		v.verify(v.queue[0])
	}
}

// choose returns the points of a round: the newest, the last complete one, and one of the manual points in turn.
func (v *verifier) choose(h restorepoint.History) []string {
	ids := []string{h.Newest().ID, h.Last((*restorepoint.Manifest).Complete).ID}
	manual := slices.DeleteFunc(slices.Clone(h), func(e restorepoint.Entry) bool {
		return e.Manifest == nil || e.Manifest.Scheduled || slices.Contains(ids, e.ID)
	})
	if len(manual) > 0 {
		ids = append(ids, manual[v.rounds%len(manual)].ID)
	}
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
}

func (v *verifier) verify(id string) {
	check := restorepoint.Verifier{Open: restorepoint.Retrying(v.objects), QuickTiered: v.corrupt[id] == ""}
	var report *restorepoint.Report
	v.cancel = v.job(objectstore.Backup, func(ctx context.Context) (err error) {
		if report, err = Verify(v.node.PacedTransfers(ctx, background.Download), check, id); err == nil {
			v.store(ctx, report, !check.QuickTiered)
		}
		return err
	}, func(err error) {
		v.cancel = nil
		v.queue = slices.DeleteFunc(v.queue, func(queued string) bool { return queued == id })
		switch {
		case err == nil:
			v.record(report, !check.QuickTiered)
			v.notePass(report)
		case errors.Is(err, restorepoint.ErrNoPoint), errors.Is(err, context.Canceled):
		case errors.Is(err, objectstore.ErrUnavailable):
			v.node.Env.Log.Warn("cannot verify restore point; will retry", "point", id, "error", err)
			v.queue, v.retryAt = append(v.queue, id), v.now()+retryAfter
		case objectstore.Retriable(err): // it needs an operator, and must not hold up the next round
			v.refused[id] = err
		default:
			v.corrupt[id] = err.Error()
		}
	})
}

// record takes the result of a verification. Only one that has read everything clears an earlier failure.
func (v *verifier) record(r *restorepoint.Report, thorough bool) {
	delete(v.refused, r.ID)
	if len(r.Problems) == 0 {
		if thorough {
			delete(v.corrupt, r.ID)
		}
		return
	}
	verdict := r.Verdict()
	if v.corrupt[r.ID] == verdict.Problem {
		return
	}
	v.node.Env.Log.Error("restore point failed verification", "point", r.ID, "error", verdict.Problem)
	v.corrupt[r.ID], v.reupload = verdict.Problem, v.reupload || len(verdict.Packs) > 0
}

// notePass takes the result of a verification that has read the point's own records, and not only listed them.
func (v *verifier) notePass(r *restorepoint.Report) {
	if len(r.Problems) == 0 {
		v.passed[r.ID] = v.node.Stamp()
	}
}

// results returns what is known of the points. A failure or a refusal outweighs an earlier pass.
func (v *verifier) results(h restorepoint.History) (all []health.Verification) {
	for _, e := range h {
		result := health.Verification{Point: e.ID, Taken: e.Time, Problem: v.corrupt[e.ID]}
		if err := v.refused[e.ID]; err != nil && result.Problem == "" {
			result.Problem = "cannot be verified: " + err.Error()
		}
		if result.Problem == "" && e.Manifest != nil {
			result.Passed, result.Partial = v.passed[e.ID], !e.Manifest.Complete()
		}
		if result.Problem != "" || !result.Passed.IsZero() {
			all = append(all, result)
		}
	}
	return all
}

// store keeps a result for later coordinators. It is part of a job.
func (v *verifier) store(ctx context.Context, r *restorepoint.Report, thorough bool) {
	err := restorepoint.Retry(ctx, v.objects, restorepoint.ShortOutage, func() error {
		return restorepoint.StoreVerdict(ctx, v.objects, r, thorough)
	})
	if err != nil {
		v.node.Env.Log.Warn("cannot store the result of a verification", "point", r.ID, "error", err)
	}
}

// forget drops the results of deleted points.
func (v *verifier) forget(h restorepoint.History) {
	gone := func(id string) bool {
		return !slices.ContainsFunc(h, func(e restorepoint.Entry) bool { return e.ID == id })
	}
	maps.DeleteFunc(v.corrupt, func(id, _ string) bool { return gone(id) })
	maps.DeleteFunc(v.refused, func(id string, _ error) bool { return gone(id) })
	maps.DeleteFunc(v.passed, func(id string, _ time.Time) bool { return gone(id) })
}
