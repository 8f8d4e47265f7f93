package config

import (
	"fmt"
	"log/slog"
	"slices"
)

// CordonedLogDirs is the config of KIP-1066.
const CordonedLogDirs = "cordoned.log.dirs"

const allDirs = "*"

var cordonRows = []row{
	{name: CordonedLogDirs, scope: perNode, typ: TypeList, update: perBroker,
		broker: func(b *Broker, v value) {
			b.Cordoned = slices.Contains(v.list, allDirs) || (b.settings != nil && containsDir(v.list, b.settings.DataDir))
		},
		doc: "The data directory, or *: the node gets new replicas only by explicit assignment. Needs feature level 4."},
}

// CheckCordonedDirs refuses a value of cordoned.log.dirs that names another directory than the node's.
func CheckCordonedDirs(list, dataDir string) error {
	for _, dir := range directories(list) {
		if dir != allDirs && !containsDir([]string{dir}, dataDir) {
			return fmt.Errorf("invalid entry %q in %s; use * or the node's data directory, %s", dir, CordonedLogDirs, dataDir)
		}
	}
	return nil
}

// checkCordon warns about an invalid cordoned.log.dirs. It does not fail, since earlier releases accepted any value.
func (l *loader) checkCordon() {
	given := l.properties[CordonedLogDirs]
	if err := CheckCordonedDirs(given.value, l.s.DataDir); err != nil {
		l.notice(slog.LevelWarn, "ignoring unknown cordoned directory", slog.String("setting", given.origin),
			slog.String(AdviceKey, err.Error()))
	}
}
