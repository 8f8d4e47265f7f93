package remedy

// Remedies for nodes whose settings or clocks differ.
var (
	AlignSetting = Safe{
		Name:   "align-setting",
		Action: "restart the nodes, one at a time, with the same {SETTING}",
		When:   "Nodes disagree on a setting.",
	}
	KeepSetting = Safe{
		Name:   "keep-setting",
		Action: "restart the nodes, one at a time, with {SETTING}={VALUE}",
		When:   "The value in force stems from dead or removed nodes, or from earlier settings, and is to stay.",
	}
	UnsetNodeConfig = Safe{
		Name:    "unset-node-config",
		Command: "cluster config set --delete {SETTING} --node {NODE}",
		When:    "One node has a dynamic value of a setting that concerns the whole cluster.",
	}
	SyncClock = Safe{
		Name:   "sync-clock",
		Action: "synchronize the clock of node {NODE}, for example with NTP",
		When:   "A node's clock differs from those of other nodes.",
	}
	ConfirmExpiry = Lossy{
		Name:    "confirm-expiry",
		Command: "cluster confirm {SETTING}",
		When:    "The nodes that upheld a longer retention, or an earlier time, are dead or gone, or a repaired node is gone with its lost.txt.",
		GivesUp: "what has expired by the remaining nodes' setting, clock or configs",
	}
	CountExpiring = Safe{
		Name:    "count-expiring",
		Command: "cluster confirm configs --dry-run",
		When:    "Retention is paused after a repair. It counts the records that expire when the pause ends.",
	}
	ResumeRetention = Lossy{
		Name:    "resume-retention",
		Action:  "on the running node {NODE}, delete {FILE}",
		When:    "Retention is paused after a repair, and you have checked the configs.",
		GivesUp: "what has expired by these configs",
	}
)

var settingRows = []Entry{AlignSetting, KeepSetting, UnsetNodeConfig, SyncClock, ConfirmExpiry, CountExpiring, ResumeRetention}

// EndRepairPause is the advice for a repair's report that pauses retention.
func EndRepairPause(node, report string) Advice {
	return Advise("check the configs of topics and brokers; %s counts the records that expire by them; to end the pause, %s",
		CountExpiring.With(), ResumeRetention.Losing(ResumeRetention.GivesUp, node, report))
}
