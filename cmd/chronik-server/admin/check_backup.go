package admin

import (
	"strings"
	"time"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// A schedule is critical after this many failures in a row, or intervals without a restore point.
const missedBackups = 3

func checkBackups(e *examination) {
	e.skipped = !judgeRestores(e)
	for _, n := range e.members() {
		if n.health != nil && n.health.Backup != nil {
			e.skipped = e.skipped && !judgeBackups(e, n.health.Backup)
		}
	}
}

// judgeBackups reports whether the cluster uses restore points.
func judgeBackups(e *examination, b *health.Backup) bool {
	age, newest := e.now.Sub(b.Newest), "there is none yet"
	if !b.Newest.IsZero() {
		newest = "the newest is " + age.Round(time.Second).String() + " old"
	}
	advice := remedy.Advise("try %s, and see the log of the metadata leader", remedy.CreateBackup.With())
	switch {
	case b.Interval == 0:
	case b.Failures > 0:
		e.advise(severity(b.Failures >= missedBackups), advice, "scheduled restore points fail (%d in a row; %s): %s",
			b.Failures, newest, b.Error)
	case !b.Newest.IsZero() && age/missedBackups > max(b.Interval, time.Minute):
		e.advise(Warning, advice, "restore points are scheduled every %v, but %s", b.Interval, newest)
	}
	if len(b.Omitted) > 0 {
		e.find(Warning, "set backup.encryption.key.file on every node; see `chronik-server help disaster-recovery`",
			"the newest restore point lacks credentials: %s", strings.Join(b.Omitted, ", "))
	}
	return b.Interval > 0 || !b.Newest.IsZero()
}
