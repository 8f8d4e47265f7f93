package admin

import (
	"strings"

	"chronik/actors/node/health"
)

func checkBackups(e *examination) {
	e.skipped = true
	failing := map[int32]bool{}
	e.shown = func(node int32, kind, _ string) bool {
		return failing[node] && kind == health.BackupOverdue.Info().Name
	}
	for _, n := range e.members() {
		if n.health != nil {
			e.findRestores(n)
			failing[n.id] = e.findBackups(n)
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

func (e *examination) findBackups(n nodeFacts) (failing bool) {
	b := n.health.Backup
	if b == nil {
		return false
	}
	e.skipped = e.skipped && b.Interval == 0 && b.Newest.IsZero()
	faults := b.Faults(n.id, e.now)
	e.addFaults(faults)
	if len(faults) == 0 {
		e.addUnreported(n, health.BackupOverdue, b.Overdue(e.now, 0)...)
	}
	if len(b.Omitted) > 0 {
		e.find(Warning, "set backup.encryption.key.file on every node; see `chronik-server help disaster-recovery`",
			"the newest restore point lacks credentials: %s", strings.Join(b.Omitted, ", "))
	}
	return len(faults) > 0
}
