package message

// Route says how a leader's appends reach one follower. Every message to that follower carries it as far as the peer
// link; see package transit.
type Route uint8

// The routes. Those after RouteStore are fallbacks: object.store.replication selects the follower, but its appends go
// directly.
const (
	RouteDirect Route = iota
	RouteStore

	// The group decides these.
	RouteQuiet    // the partition has little traffic
	RouteBehind   // this follower or a direct one is not in sync, or Raft probes it
	RouteChanging // leadership, members or the config change
	RouteWindow   // Raft's window is full
	RouteProducer // a producer cannot wait for the store
	RouteStalled  // a commit waits for a direct replica

	// The peer link decides these.
	RouteLarge       // the append does not fit into an object
	RouteSmall       // objects would be too small to pay for their requests
	RouteCapacity    // memory is short
	RouteStoreSlow   // the follower did not confirm in time
	RouteStoreFailed // a request failed

	NumRoutes
)
