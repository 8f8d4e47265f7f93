package config

// leastMemory is the lowest node.memory.bytes.
const leastMemory = 32 << 20

func memoryOrAuto(name string, v value) error {
	if v.num == -1 {
		return nil
	}
	return atLeast(leastMemory)(name, v)
}

// MaxPartitions is the limit for one topic, and for the partitions that one request creates.
const MaxPartitions = 10_000
