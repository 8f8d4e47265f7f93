package actortest

import cmap "github.com/orcaman/concurrent-map"

// Every start of a simulated node creates a registry of 1,024 maps, which with 32 shards each would dominate a short
// run. Only the project's own tests and chronik-sim import this package, so it may set the global.
func init() { cmap.SHARD_COUNT = 1 }
