package admin

import (
	"strings"

	"chronik/actors/node/health"
)

// missedBackups is the number of consecutive failures after which an overdue backup is critical.
const missedBackups = 3

func checkBackups(e *examination) {
	e.skipped, e.escalated = true, map[int32]string{}
	for _, n := range e.members() {
		if n.health != nil {
			e.findRestores(n)
			e.findBackups(n)
		}
	}
}

func (e *examination) findRestores(n nodeFacts) {
	if d := n.health.Downloads; d != nil && d.Failed {
		e.addUnreported(n, health.RestoreIncomplete, health.DownloadFailure("cannot finish a restore: "+d.Progress))
	} else if d != nil {
		e.find(Warning, "wait", "node %d is restoring: %s", n.id, d.Progress)
	}
	if f := n.health.Inherit; f != nil {
		e.addUnreported(n, health.RestoreIncomplete, f.Condition())
	}
	e.skipped = e.skipped && n.health.Downloads == nil && n.health.Inherit == nil
}

func (e *examination) findBackups(n nodeFacts) {
	b := n.health.Backup
	if b == nil {
		return
	}
	e.skipped = e.skipped && b.Interval == 0 && b.Newest.IsZero()
	if overdue := b.Overdue(e.now, 0); len(overdue) > 0 && b.Failures >= missedBackups {
		e.escalated[n.id] = health.BackupOverdue.Info().Name
		e.addCondition(n.id, health.Critical, overdue[0])
	} else {
		e.addUnreported(n, health.BackupOverdue, overdue...)
	}
	if len(b.Omitted) > 0 {
		e.find(Warning, "set backup.encryption.key.file on every node; see `chronik-server help disaster-recovery`",
			"the newest restore point lacks credentials: %s", strings.Join(b.Omitted, ", "))
	}
}
