package message

// CmdSetObjectStore records a cluster.ObjectStore, unless the cluster already has one or the Marker is empty. The reply is
// the cluster's resulting store, with an empty Marker if there is none. It needs feature level 3.
const CmdSetObjectStore CommandKind = "set-object-store"

// CmdFence applies a FenceChange. The reply is the resulting cluster.Fence. It needs feature level 4.
const CmdFence CommandKind = "fence"

// FenceOp is a kind of FenceChange.
type FenceOp string

// Nodes ask for the first three, operators for the others.
const (
	FenceClaim    FenceOp = "claim"
	FenceReclaim  FenceOp = "reclaim"
	FenceNameCopy FenceOp = "name-copy"
	FenceTakeOver FenceOp = "take-over-store"
	FenceDetach   FenceOp = "detach-store"
)

// FenceChange is the body of CmdFence.
type FenceChange struct {
	Op FenceOp `json:"Op,omitempty"`
	// Seen is an epoch from a listing of the prefix: for FenceClaim the cluster's own, otherwise a competing cluster's.
	Seen uint64 `json:"Seen,omitempty"`
}
