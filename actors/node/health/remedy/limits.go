package remedy

// Remedies for limits that idle state has filled.
var (
	CountIdleGroups = Safe{
		Name:    "count-idle-groups",
		Command: "group delete --generated {PREFIX} --idle 2d --dry-run",
		When:    "Groups fill their limit. It lists those that the command deletes without --dry-run.",
	}
	CountIdleIDs = Safe{
		Name:    "count-idle-ids",
		Command: "cluster config set transactional.id.expiration.ms=1d --dry-run",
		When:    "Transactional ids fill their limit. It counts those that expire if the command is run without --dry-run.",
	}
)

var limitRows = []Entry{CountIdleGroups, CountIdleIDs}
