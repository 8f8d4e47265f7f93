package health

// ObjectStore is the state of a node's object store.
type ObjectStore struct {
	// URL is the node's --object-store, and ClusterURL where the cluster has first used one. Either may be "".
	URL        string `json:"url"`
	ClusterURL string `json:"cluster_url"`
	// Problem is "" if the store works. Outage: it may end without an operator.
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	Outage  bool   `json:"outage"`
	// Writable says that the node has confirmed its cluster's claim of the prefix. RivalEpoch is set while another copy
	// of the cluster owns it.
	Writable   bool   `json:"writable,omitempty"`
	RivalEpoch uint64 `json:"rival_epoch,omitempty"`
}
