package cluster

import "log/slog"

// LogLevel is the level for routine events of one of the topic's partitions. Internal topics have 50 partitions
// each, which would flood the log. t may be nil.
func (t *Topic) LogLevel() slog.Level {
	if t != nil && t.Internal {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}
