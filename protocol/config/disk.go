package config

import (
	"math"
	"time"
)

// The settings that spend memory or spare bandwidth to save disk requests.
const (
	FetchCacheBytes = "fetch.cache.max.bytes"
	DefragmentDelay = "log.defragment.delay.ms"
	ZeroFillBelow   = "log.zerofill.below.bytes.per.second"
)

var diskRows = []row{
	{name: FetchCacheBytes, level: 7, typ: TypeLong, def: "-1", check: atLeast(-1), update: clusterWide, own: true, scope: perNode,
		broker: func(b *Broker, v value) { b.FetchCacheBytes = v.num },
		doc: "Most memory for recently written batches; 0 turns the cache off. The default is a fifth of the node's memory limit or, " +
			"if there is none, an eighth of the machine's memory up to 1 GiB."},
	{name: DefragmentDelay, level: 7, typ: TypeLong, def: "60000", check: atLeast(-1), update: clusterWide, own: true, scope: perNode,
		broker: func(b *Broker, v value) {
			b.DefragmentDelay = time.Duration(min(v.num, math.MaxInt32)) * time.Millisecond
		},
		doc: "Age from which a node rewrites scattered batches of long-lived topics in sequence, while its disk has time to spare. " +
			"-1 turns that off."},
	{name: ZeroFillBelow, level: 7, typ: TypeLong, def: "25165824", check: atLeast(0), update: clusterWide, own: true, scope: perNode,
		broker: func(b *Broker, v value) { b.ZeroFillBelow = v.num },
		doc: "Write rate below which a node fills the log files for large batches with zeros first. That shortens syncs, " +
			"but doubles the bytes written. 0 turns it off."},
}
