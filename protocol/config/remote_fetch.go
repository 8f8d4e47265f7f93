package config

import "time"

// RemoteFetch holds the settings for reading tiered data.
type RemoteFetch struct {
	CacheBytes    int64
	Rate          int64 // bytes per second that all readers get together
	Window        QuotaWindow
	MaxWait       time.Duration // how long a fetch waits for a download
	LookupTimeout time.Duration // timeout of an offset lookup by timestamp
}

// remoteFetchRows are the configs of reading tiered data.
var remoteFetchRows = []row{
	{name: "remote.fetch.cache.bytes", scope: perNode, typ: TypeLong, def: "268435456", check: atLeast(16 << 20),
		update: clusterWide, own: true,
		broker: func(b *Broker, v value) { b.RemoteFetch.CacheBytes = v.num },
		doc:    "Memory for tiered data that is being read; at most a sixteenth of node.memory.bytes is used."},
	{name: "remote.fetch.max.wait.ms", scope: perNode, typ: TypeInt, def: "500", check: atLeast(1), update: clusterWide,
		broker: func(b *Broker, v value) { b.RemoteFetch.MaxWait = time.Duration(v.num) * time.Millisecond },
		doc: "How long a fetch with nothing else to return waits for a download, " +
			"whatever its own maximum wait."},
	{name: "remote.list.offsets.request.timeout.ms", scope: perNode, typ: TypeLong, def: "30000", check: atLeast(1),
		update: clusterWide,
		broker: func(b *Broker, v value) {
			b.RemoteFetch.LookupTimeout = time.Duration(min(v.num, 30_000)) * time.Millisecond
		},
		doc: "How long a search by time waits for the object store; more than 30,000 has no effect."},
	{name: "remote.log.manager.fetch.max.bytes.per.second", typ: TypeLong, def: neverText, check: atLeast(1),
		scope:  perNode,
		update: clusterWide,
		broker: func(b *Broker, v value) { b.RemoteFetch.Rate = v.num },
		doc:    "Rate of tiered data for all readers of a node. Above it, they get only local data."},
	{name: "remote.log.manager.fetch.quota.window.num", typ: TypeInt, def: "11", check: between(1, 10_000),
		scope:  perNode,
		broker: func(b *Broker, v value) { b.RemoteFetch.Window.Count = v.num },
		doc:    "Number of windows over which the rate of tiered data for readers is measured."},
	{name: "remote.log.manager.fetch.quota.window.size.seconds", typ: TypeInt, def: "1", check: between(1, 3600),
		scope:  perNode,
		broker: func(b *Broker, v value) { b.RemoteFetch.Window.Size = time.Duration(v.num) * time.Second },
		doc:    "Length of each window of remote.log.manager.fetch.quota.window.num."},
}
