package replica

import (
	"math"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/protocol/kafka"
)

// table is the feature that protects records from retention and compaction until the topic's Iceberg table has them.
// It has no state: the table's position is in the metadata.
type table struct{}

func (table) restrict(v view) limits {
	v.neededFrom = nil
	if v.cfg.Table.Enabled {
		v.neededFrom = tableHold
	}
	return v.limits
}

func (table) handle(actor.Context, view, any) outcome { return passed }

func (table) advance(_ actor.Context, v view) bool { return v.cfg.Table.Enabled }

// tableHold returns the first offset that the table still needs, or the largest offset.
func tableHold(o *kept) kafka.Offset {
	im := o.Node.View.Image()
	if needed, held := im.TableHold(im.ByGroup[o.Group]); held {
		return needed
	}
	return math.MaxInt64
}
