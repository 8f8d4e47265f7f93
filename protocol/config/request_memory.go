package config

func init() {
	addBrokerRows(row{name: "queued.max.request.bytes", typ: TypeLong, def: "-1",
		broker: func(b *Broker, v value) { b.QueuedRequestBytes = max(v.num, 0) },
		doc: "Memory for requests that are being read or handled; beyond it, connections are not read. " +
			"-1: an eighth of node.memory.bytes."})
}
