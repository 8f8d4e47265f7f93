package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

// scanPause is the pause after an archive scan, as a multiple of the scan's duration.
const scanPause = 50

// archiveScan finds the points that need objects in an archive tier. It runs once a verification or a new point has seen
// such an object, and repeats until no point is affected.
type archiveScan struct {
	points    map[string]error // an ErrArchived for each affected point
	requested bool
	running   bool
	notBefore time.Duration
	// rehydrated is true if a point is back, so that the history must be read again.
	rehydrated bool
}

func (v *verifier) scanArchive(h restorepoint.History) {
	a, began := &v.archive, v.now()
	needed := a.requested || len(a.points) > 0
	if !needed || a.running || began < a.notBefore {
		return
	}
	a.requested, a.running = false, true
	var found map[string]error
	v.job(objectstore.Backup, func(ctx context.Context) (err error) {
		found, err = restorepoint.FindArchived(ctx, restorepoint.Retrying(v.objects), h)
		return err
	}, func(err error) {
		a.running = false
		a.notBefore = v.now() + retryAfter
		if err != nil {
			v.node.Env.Log.Warn("cannot look for archived objects; will retry", "error", err)
			a.requested = true
			return
		}
		a.notBefore = max(a.notBefore, v.now()+scanPause*(v.now()-began))
		v.noteArchived(h, found)
	})
}

// noteArchived applies the result of a scan. A point that could not be checked keeps its state.
func (v *verifier) noteArchived(h restorepoint.History, found map[string]error) {
	for _, e := range h {
		switch err := found[e.ID]; {
		case errors.Is(err, objectstore.ErrArchived):
			v.archive.points[e.ID] = err
			delete(v.passed, e.ID)
		case err == nil && v.archive.points[e.ID] != nil:
			delete(v.archive.points, e.ID)
			delete(v.refused, e.ID)
			v.archive.rehydrated = true
			v.recheck.active, v.recheck.tried = true, nil
		}
	}
}

// noteManifests records the archived manifests of a new history, and starts a recheck if one is back.
func (v *verifier) noteManifests(old, h restorepoint.History) {
	offline := map[string]bool{}
	for _, e := range h {
		if e.Archived() {
			offline[e.ID] = true
			v.archive.points[e.ID] = e.Err
			delete(v.passed, e.ID)
		}
	}
	if slices.ContainsFunc(old, func(e restorepoint.Entry) bool { return e.Archived() && !offline[e.ID] }) {
		v.recheck.active, v.recheck.tried = true, nil
	}
}

// noteRefusal records that the store has refused a read of a verification.
func (v *verifier) noteRefusal(id string, err error, followUp bool) {
	known := followUp || errors.Is(v.refused[id], objectstore.ErrArchived)
	if errors.Is(err, objectstore.ErrArchived) && !known {
		v.archive.requested, v.archive.notBefore = true, 0
		v.distrust(false)
	}
	v.refused[id] = err
	delete(v.passed, id)
}

// unreadable returns why the store does not serve a point, by id.
func (v *verifier) unreadable() map[string]error {
	all := maps.Clone(v.refused)
	maps.Copy(all, v.archive.points)
	return all
}
