package health

import "sync/atomic"

// ObjectStore is the state of a node's object store.
type ObjectStore struct {
	// URL is the node's --object-store, and ClusterURL where the cluster has first used one. Either may be "".
	URL        string `json:"url"`
	ClusterURL string `json:"cluster_url"`
	// Problem is "" if the store works. Outage is set if the problem may end without an operator.
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	Outage  bool   `json:"outage"`
	// Writable is set once the node has confirmed its cluster's claim of the prefix. RivalEpoch is set while another copy
	// of the cluster owns it.
	Writable   bool   `json:"writable,omitempty"`
	RivalEpoch uint64 `json:"rival_epoch,omitempty"`
}

// Tiered holds a node's totals for tiered storage. The leader of each tiered partition adds its own part.
type Tiered struct {
	// LagBytes and LagSegments count the sealed segments that wait for their upload.
	LagBytes, LagSegments atomic.Int64
	// Bytes is the size of the batches in the object store.
	Bytes atomic.Int64
}
