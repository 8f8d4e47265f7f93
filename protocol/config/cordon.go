package config

import (
	"fmt"
	"path"
	"slices"
)

// CordonedLogDirs is the config of KIP-1066.
const CordonedLogDirs = "cordoned.log.dirs"

const allDirs = "*"

var cordonRows = []row{
	{name: CordonedLogDirs, scope: perNode, typ: TypeList, update: perBroker,
		broker: func(b *Broker, v value) {
			b.Cordoned = slices.Contains(v.list, allDirs) || (b.settings != nil && ContainsDir(v.list, b.settings.DataDir))
		},
		doc: "The data directory, or *: the node gets new replicas only by explicit assignment. Needs feature level 4."},
}

// CheckCordonedDirs refuses a value of cordoned.log.dirs that names another directory than the node's.
func CheckCordonedDirs(list, dataDir string) error {
	for _, dir := range Directories(list) {
		if dir != allDirs && !ContainsDir([]string{dir}, dataDir) {
			return fmt.Errorf("invalid entry %q in %s; use * or the node's data directory, %s", dir, CordonedLogDirs, dataDir)
		}
	}
	return nil
}

// Directories returns the distinct entries of a list such as log.dirs.
func Directories(list string) (dirs []string) {
	seen := map[string]bool{}
	for _, dir := range Elements(list) {
		if dir != "" && !seen[path.Clean(dir)] {
			dirs, seen[path.Clean(dir)] = append(dirs, dir), true
		}
	}
	return dirs
}

// ContainsDir reports whether dirs has dir, once the paths are cleaned.
func ContainsDir(dirs []string, dir string) bool {
	return slices.ContainsFunc(dirs, func(d string) bool { return path.Clean(d) == path.Clean(dir) })
}
