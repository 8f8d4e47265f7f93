package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/background"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

// firstVerification bounds the wait of a new coordinator, so that restarts cannot put verification off for ever.
// The wait is resumeVerification if the store has a ledger, since nothing is read twice then.
const firstVerification, resumeVerification = 10 * time.Minute, 10 * time.Second

// verifier verifies points on a schedule, and keeps the results of all verifications.
type verifier struct {
	*host
	corrupt map[string]string // what is wrong, by point
	refused map[string]error  // the points of this round that the store did not let it read
	archive archiveScan
	// passed has the time at which a point's records were last read without a problem.
	passed map[string]time.Time
	// reupload is true if a pack is corrupt, so that the next point must not build on earlier ones.
	reupload bool
	// epoch counts how often passed was cleared. A verification that began in an earlier epoch cannot add to it.
	epoch   int
	recheck recheck
	// suspects are the corrupt packs that were found last, in case their verdict could not be stored.
	suspects []string
	resumes  bool // the store has a ledger

	last    time.Duration // when the last round began, or the node became the coordinator
	rounds  int
	queue   []string
	retryAt time.Duration
	cancel  func() // of the job; nil if there is none
	current string // the point of the last job
	bytes   meter
	turn    int // selects the manual point of a round
}

// recheck is the work that follows a failed verification, since points share objects.
type recheck struct {
	active  bool
	tiered  bool     // tiered objects may be corrupt, so their sizes prove nothing
	revoked []string // the points that had passed
	tried   []string
}

// distrust discards all successful verification results and starts a recheck.
func (v *verifier) distrust(tiered bool) {
	v.recheck = recheck{active: true, tiered: tiered || v.recheck.tiered,
		revoked: slices.AppendSeq(v.recheck.revoked, maps.Keys(v.passed))}
	clear(v.passed)
	v.epoch++
}

// nextRecheck returns the next point to verify again, or "" if the recheck is done. It proceeds from the newest point to
// the first complete one that passes, and then through the older points whose pass was revoked.
func (v *verifier) nextRecheck(h restorepoint.History) string {
	searching := v.recheck.active
	for _, e := range slices.Backward(h) {
		_, passed := v.passed[e.ID]
		switch {
		case e.Manifest == nil, v.corrupt[e.ID] != "", v.archive.points[e.ID] != nil:
		case passed:
			searching = searching && !e.Manifest.Complete()
		case slices.Contains(v.recheck.tried, e.ID):
		case searching, slices.Contains(v.recheck.revoked, e.ID):
			return e.ID
		}
	}
	return ""
}

// reset starts the schedule anew.
func (v *verifier) reset() {
	v.last = v.now()
	v.rounds = 0
	v.queue = nil
	clear(v.refused)
	clear(v.passed)
	v.epoch++
	v.recheck = recheck{}
	if v.cancel != nil {
		v.cancel()
	}
}

func (v *verifier) tick(h restorepoint.History) {
	v.scanArchive(h)
	every := v.node.Config().Backup.VerifyInterval
	if every == 0 || len(h) == 0 {
		v.queue = nil
		return
	}
	if v.rounds == 0 {
		v.turn = int(v.node.Stamp().UnixNano() / int64(every)) // so that each coordinator does not begin with the same point
		every = min(every, firstVerification)
	}
	if v.rounds == 0 && v.resumes {
		every = min(every, resumeVerification)
	}
	if v.cancel != nil || v.now() < v.retryAt {
		return
	}
	if id := v.nextRecheck(h); id != "" {
		v.verify(id, id != h.Newest().ID)
		return
	}
	v.recheck = recheck{}
	if len(v.queue) == 0 && v.now()-v.last >= every {
		v.queue = v.choose(h)
		maps.DeleteFunc(v.refused, func(id string, _ error) bool { return !slices.Contains(v.queue, id) })
		v.last, v.rounds = v.now(), v.rounds+1
	}
	if len(v.queue) > 0 {
		v.verify(v.queue[0], false)
	}
}

// choose returns the points of a round: the newest, the last complete one, and one of the manual points in turn.
func (v *verifier) choose(h restorepoint.History) []string {
	ids := []string{h.Newest().ID, h.Last((*restorepoint.Manifest).Complete).ID}
	manual := slices.DeleteFunc(slices.Clone(h), func(e restorepoint.Entry) bool {
		return e.Manifest == nil || e.Manifest.Scheduled || slices.Contains(ids, e.ID)
	})
	if len(manual) > 0 {
		ids = append(ids, manual[(v.turn+v.rounds)%len(manual)].ID)
	}
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
}

// rotation returns the Rotation for a verification of the point id, or nil below feature level 7.
func (v *verifier) rotation(id string, interval time.Duration) *restorepoint.Rotation {
	if !v.node.View.Image().AtLeast(cluster.Level7) {
		return nil
	}
	return &restorepoint.Rotation{Store: v.objects, Now: v.node.Env.Clock.Now, Interval: interval, Suspects: v.suspects,
		Reported: v.corrupt[id] != "", Spread: !v.node.Config().IsSet("backup.verify.interval.ms")}
}

// verify starts a job. followUp marks the recheck of an older point. Its failure is expected, and causes neither another
// recheck nor another full upload.
func (v *verifier) verify(id string, followUp bool) {
	epoch := v.epoch
	check := restorepoint.Verifier{Open: restorepoint.Retrying(v.objects), QuickTiered: v.corrupt[id] == "" && !v.recheck.tiered,
		Progress: v.bytes.set, Rotation: v.rotation(id, v.node.Config().Backup.VerifyInterval)}
	v.current = id
	v.bytes.set(0, 0)
	var report *restorepoint.Report
	v.cancel = v.job(objectstore.Backup, func(ctx context.Context) (err error) {
		report, err = Verify(v.node.PacedTransfers(ctx, background.Download), check, id)
		if err == nil {
			v.store(ctx, report, check.Rotation, !check.QuickTiered && len(report.Problems) == 0) // a problem may end it early
		}
		return err
	}, func(err error) {
		v.cancel = nil
		v.queue = slices.DeleteFunc(v.queue, func(queued string) bool { return queued == id })
		if epoch == v.epoch && !errors.Is(err, objectstore.ErrUnavailable) {
			v.recheck.tried = append(v.recheck.tried, id)
		}
		switch {
		case err == nil && followUp && len(report.Problems) > 0:
			v.noteFailure(report.Verdict())
		case err == nil:
			v.record(report, !check.QuickTiered)
			v.notePass(report, epoch)
		case errors.Is(err, restorepoint.ErrNoPoint), errors.Is(err, context.Canceled):
		case errors.Is(err, objectstore.ErrUnavailable):
			v.node.Env.Log.Warn("cannot verify restore point; will retry", "point", id, "error", err)
			v.queue, v.retryAt = append(v.queue, id), v.now()+retryAfter
		case objectstore.Retriable(err): // it needs an operator, and must not hold up the next round
			v.noteRefusal(id, err, followUp)
		default:
			v.corrupt[id] = err.Error()
			if !followUp {
				v.distrust(false)
			}
		}
	})
}

// record applies the result of a verification. Only a thorough one, which has read all data, clears an earlier failure.
func (v *verifier) record(r *restorepoint.Report, thorough bool) {
	delete(v.refused, r.ID)
	if v.archive.points[r.ID] != nil {
		delete(v.archive.points, r.ID)
		v.archive.notBefore = 0 // the other points may be back, too
	}
	if len(r.Problems) == 0 {
		if thorough {
			delete(v.corrupt, r.ID)
		}
		return
	}
	v.distrust(slices.ContainsFunc(r.Problems, func(p restorepoint.Problem) bool {
		return !p.Missing && !strings.HasPrefix(p.Object, restorepoint.DataDir)
	}))
	verdict := r.Verdict()
	if v.corrupt[r.ID] == verdict.Problem {
		return
	}
	v.noteFailure(verdict)
	v.reupload = v.reupload || len(verdict.Packs) > 0
}

// noteError applies a requested verification that ended without a report.
func (v *verifier) noteError(id string, err error) {
	switch {
	case errors.Is(err, context.Canceled):
	case objectstore.Retriable(err) && !errors.Is(err, objectstore.ErrUnavailable):
		v.noteRefusal(id, err, false)
	default:
		delete(v.passed, id)
	}
}

func (v *verifier) noteFailure(verdict restorepoint.Verdict) {
	v.node.Env.Log.Error("restore point failed verification", "point", verdict.Point(), "error", verdict.Problem)
	v.corrupt[verdict.Point()] = verdict.Problem
	if len(verdict.Packs) > 0 {
		v.suspects = verdict.Packs
	}
	delete(v.refused, verdict.Point())
}

// notePass records the time of a successful verification. The verification must have read the packs that were due, not only
// listed them.
func (v *verifier) notePass(r *restorepoint.Report, epoch int) {
	if len(r.Problems) == 0 && epoch == v.epoch {
		v.passed[r.ID] = v.node.Stamp()
	}
}

// results returns what is known of the points. A failure or a refusal outweighs an earlier pass.
func (v *verifier) results(h restorepoint.History) (all []health.Verification) {
	for _, e := range h {
		result := health.Verification{Point: e.ID, Taken: e.Time, Problem: v.corrupt[e.ID]}
		if err := cmp.Or(v.archive.points[e.ID], v.refused[e.ID]); err != nil && result.Problem == "" {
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

// store persists a result for later coordinators. It blocks, so it must run in a job.
func (v *verifier) store(ctx context.Context, r *restorepoint.Report, rotation *restorepoint.Rotation, thorough bool) {
	if rotation != nil && rotation.SaveError != nil {
		v.node.Env.Log.Warn("cannot save verification progress", "point", r.ID, "error", rotation.SaveError)
	}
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
	maps.DeleteFunc(v.archive.points, func(id string, _ error) bool { return gone(id) })
	maps.DeleteFunc(v.passed, func(id string, _ time.Time) bool { return gone(id) })
}
