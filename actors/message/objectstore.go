package message

// CmdSetObjectStore records a cluster.ObjectStore, unless the cluster has one or its Marker is empty. The reply is
// the one that the cluster has then, with an empty Marker if there is none. It needs feature level 3.
const CmdSetObjectStore CommandKind = "set-object-store"
