package admin

import "chronik/actors/node/health/remedy"

var repairRestore = remedy.Advise("put the object back, or restore an earlier point with %s; "+
	"see `chronik-server help disaster-recovery`", remedy.RestoreTopic.With())

// judgeRestores reports whether anything is being restored.
func judgeRestores(e *examination) (restoring bool) {
	for _, n := range e.members() {
		if n.health == nil {
			continue
		}
		if d := n.health.Downloads; d != nil && d.Failed {
			e.advise(Critical, repairRestore, "node %d cannot finish a restore: %s", n.id, d.Progress)
		} else if d != nil {
			e.find(Warning, "wait", "node %d is restoring: %s", n.id, d.Progress)
		}
		if f := n.health.Inherit; f != nil {
			e.advise(Critical, repairRestore, "the tiered history of %s is not restored: %s", f.Partition, f.Error)
		}
		restoring = restoring || n.health.Downloads != nil || n.health.Inherit != nil
	}
	return restoring
}
