package config

// leastMemory is the lowest node.memory.bytes.
const leastMemory = 32 << 20

func init() {
	addBrokerRows(row{name: "node.memory.bytes", own: true, typ: TypeLong, def: "-1", check: memoryOrAuto,
		broker: func(b *Broker, v value) { b.Memory = max(v.num, 0) },
		doc: "Memory of the node, from which its limits on requests, partitions, groups and producers are derived; " +
			"-1: the lowest of the cgroup's limit, 5/4 of GOMEMLIMIT and the machine's memory."})
}

func memoryOrAuto(name string, v value) error {
	if v.num == -1 {
		return nil
	}
	return atLeast(leastMemory)(name, v)
}

// MaxPartitions is the limit for one topic, and for the partitions that one request creates.
const MaxPartitions = 10_000

func init() {
	for _, name := range []string{"num.partitions", "offsets.topic.num.partitions",
		"transaction.state.log.num.partitions", "share.coordinator.state.topic.num.partitions"} {
		find(brokerRows, name).check = between(1, MaxPartitions)
	}
}
