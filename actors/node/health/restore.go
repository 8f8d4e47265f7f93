package health

import "chronik/actors/node/health/remedy"

// Downloads is what a node has left to download of a restore point. It is immutable.
type Downloads struct {
	Progress string `json:"progress"`
	Failed   bool   `json:"failed,omitempty"`
	// Stopped names a missing or corrupt object for each of the first few topics with one, by topic id.
	Stopped map[string]string `json:"stopped,omitempty"`
}

// InheritFailure is why the leader of a restored partition could not copy a tiered object. It is immutable.
type InheritFailure struct {
	Group     uint64 `json:"group"`
	Partition string `json:"partition"`
	Error     string `json:"error"`
}

// Subjects of RestoreIncomplete.
const (
	DownloadSubject = "downloads"
	InheritSubject  = "tiered history"
)

// DownloadFailure returns the RestoreIncomplete condition of downloads that cannot continue.
func DownloadFailure(problem string) Condition {
	return Condition{Subject: DownloadSubject, Problem: problem}.Advise("put the object back, restore again with "+
		"--restore-partial, or restore an earlier point with %s; after restore-topic, delete the incomplete new topic "+
		"and add --partial", remedy.RestoreTopic.With())
}

// Condition returns the failure as a RestoreIncomplete condition.
func (f *InheritFailure) Condition() Condition {
	return Condition{Subject: InheritSubject, Problem: "cannot restore " + f.Partition + ": " + f.Error,
		Advice: "put the object back; if it is lost, see the object-store finding for that partition"}
}
