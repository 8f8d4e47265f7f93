package health

// Downloads is what a node has left to download of a restore point. It is immutable.
type Downloads struct {
	Progress string `json:"progress"`
	Failed   bool   `json:"failed,omitempty"`
}

// InheritFailure is why the leader of a restored partition could not copy a tiered object. It is immutable.
type InheritFailure struct {
	Group     uint64 `json:"group"`
	Partition string `json:"partition"`
	Error     string `json:"error"`
}
