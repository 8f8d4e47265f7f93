package remedy

// Remedies for data directories.
var (
	PreviewRepair = Safe{
		Name:    "preview-repair",
		Command: "repair {DIR}",
		When:    "A stopped node has corrupt files. It shows what is lost.",
	}
	Repair = Lossy{
		Name:    "repair",
		Command: "repair {DIR} --accept-data-loss",
		When:    "No other replica can repair the files.",
		GivesUp: "what its preview lists",
	}
	Export = Safe{
		Name:    "export",
		Command: "verify-log {DIR} --dump {TOPIC-P} --json",
		When:    "A directory that is not in use has records that the cluster lacks.",
	}
	DeleteSetAside = Lossy{
		Name:    "delete-set-aside",
		Action:  "delete the directory {DIR}",
		When:    "Data was set aside, and the cluster lacks none of its records.",
		GivesUp: "the files in the directory",
	}
	AcknowledgeLoss = Safe{
		Name:   "acknowledge-loss",
		Action: "delete the file {FILE}",
		When:   "You have read a repair's report, and checked the configs.",
	}
)

var diskRows = []Entry{PreviewRepair, Repair, Export, DeleteSetAside, AcknowledgeLoss}
