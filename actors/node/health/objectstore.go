package health

import "sync/atomic"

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

// Tiered is what the leaders of a node's tiered partitions share. Each adds its own part to the figures.
type Tiered struct {
	// LagBytes and LagSegments count the sealed segments that wait for their upload.
	LagBytes, LagSegments atomic.Int64
	// Bytes is the size of the batches in the object store.
	Bytes atomic.Int64
}
