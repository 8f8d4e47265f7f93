package config

// leastMemory is the lowest node.memory.bytes.
const leastMemory = 32 << 20

// MaxPartitions is the limit for one topic, and for the partitions that one request creates.
const MaxPartitions = 10_000
