package remedy

// Remedies for records that a promotion has left behind.
var (
	PreviewRescue = Safe{
		Name:    "preview-rescue",
		Command: "link rescue {LINK} --dry-run",
		When:    "A topic has diverged. It counts the committed records that the new primary lacks.",
	}
	ReplayRescue = Safe{
		Name:    "replay-rescue",
		Command: "link rescue {LINK} --replay",
		When:    "The records of a diverged topic, or those written to Kafka after a promotion, belong in the writable topic.",
	}
	ExportRescue = Safe{
		Name:    "export-rescue",
		Command: "link rescue {LINK} --export {DIRECTORY}",
		When:    "Such records are to be kept in files, or looked through before they are produced again.",
	}
	RescueSchemas = Safe{
		Name:    "rescue-schemas",
		Command: "link rescue {LINK} --schemas-only",
		When:    "Exported records that have schemas are to be produced on the new primary.",
	}
)

var rescueRows = []Entry{PreviewRescue, ReplayRescue, ExportRescue, RescueSchemas}

// RescueDiverged is the advice for a diverged topic.
func RescueDiverged(link, topic string) Advice {
	return Advise("count them with %s, and save them with %s or %s; then run %s, and delete any mirror of it",
		PreviewRescue.With(link), ReplayRescue.With(link), ExportRescue.With(link),
		DeleteTopic.Losing("the only copy of the counted records, unless they were saved", topic))
}

// RescueStranded is the advice for records that a link's source has accepted since a promotion.
func RescueStranded(link string, chronik bool) Advice {
	if chronik { // no remedies, since these commands are for the other cluster
		return Advise("move its producers here; then make the source the standby, with `link create` or `link demote` there, " +
			"and run `link rescue` there")
	}
	return Advise("move its producers here, and save the records with %s or %s; then delete the link",
		ReplayRescue.With(link), ExportRescue.With(link))
}
