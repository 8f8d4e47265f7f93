package actors

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"
)

// registryMaps is how many maps the registry of actors keeps. Each has 32 shards.
const registryMaps = 32

// shrinkRegistry drops most of a new registry's 1,024 maps, which would take as much memory as the rest of a node. The
// number of shards cannot be lowered instead: it is a global that programs which import actors/inprocess may rely on.
func shrinkRegistry(r *actor.ProcessRegistryValue) {
	all := r.LocalPIDs.LocalPIDs
	r.LocalPIDs = &actor.SliceMap{LocalPIDs: slices.Clone(all[:registryMaps])}
	for _, m := range all[registryMaps:] {
		m.IterCb(func(id string, process any) { r.LocalPIDs.GetBucket(id).Set(id, process) })
	}
}
