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
	Import = Safe{
		Name:    "import",
		Command: "topic produce {TOPIC} --json --partition {P}",
		When:    "Exported records are to return to the cluster.",
	}
	MoveSetAside = Safe{
		Name:   "move-set-aside",
		Action: "move {DIR} out of the data directory",
		When:   "A node has set data aside, and cannot tell whether it is the only copy.",
	}
	AcknowledgeLoss = Safe{
		Name:   "acknowledge-loss",
		Action: "delete the file {FILE}",
		When:   "You have read a repair's report that does not pause retention.",
	}
)

var diskRows = []Entry{PreviewRepair, Repair, Export, Import, MoveSetAside, AcknowledgeLoss}
