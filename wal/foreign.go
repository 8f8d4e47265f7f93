package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"

	"chronik/wal/vfs"
)

// ForeignDirError refuses a directory that holds another program's data.
type ForeignDirError struct {
	Dir     string
	Program string
	Marker  string // the file that identifies the program
}

func (e *ForeignDirError) Error() string {
	return fmt.Sprintf("%s is a data directory of %s (it contains %s)", e.Dir, e.Program, e.Marker)
}

const apacheKafka = "Apache Kafka"

// foreignMarkers maps names at the top of a directory to the program that creates them.
var foreignMarkers = map[string]string{
	kafkaName:                          apacheKafka,
	".kafka_cleanshutdown":             apacheKafka,
	"__cluster_metadata-0":             apacheKafka,
	"bootstrap.checkpoint":             apacheKafka,
	"cleaner-offset-checkpoint":        apacheKafka,
	"leader-epoch-checkpoint":          apacheKafka, // the directory of one partition
	"partition.metadata":               apacheKafka,
	"log-start-offset-checkpoint":      apacheKafka,
	"recovery-point-offset-checkpoint": apacheKafka,
	"replication-offset-checkpoint":    apacheKafka,
	"version-2":                        "ZooKeeper",
	"pid.lock":                         "Redpanda",
	"startup_log":                      "Redpanda",
	"member":                           "etcd",
	"PG_VERSION":                       "PostgreSQL",
	"ibdata1":                          "MySQL",
	"WiredTiger":                       "MongoDB",
	"chunks_head":                      "Prometheus",
	"CURRENT":                          "RocksDB or LevelDB",
}

var (
	kafkaPartitionDir = regexp.MustCompile(`-\d+$`)
	kafkaSegmentFile  = regexp.MustCompile(`^\d{20}\.log$`)
)

// checkOwner returns an error if dir may not be used as a data directory. It only reads. Unrelated files,
// such as lost+found or a config file, are allowed.
func checkOwner(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !slices.Contains(names, formatName) {
		if slices.Contains(names, kafkaName) && slices.Contains(names, "wal") && slices.Contains(names, "segments") {
			return nil // this program's own, with format.json lost: load reports that
		}
		return findForeign(fsys, dir, names)
	}
	text, err := ReadFile(fsys, path.Join(dir, formatName))
	if err != nil {
		return err
	}
	f, err := decodeFormat(text, path.Join(dir, formatName))
	if err != nil || f.ClusterID != "" {
		return err
	}
	if slices.Contains(names, "wal"+WitnessSuffix) { // our directory, with an outdated format.json: startup reports it
		names = slices.DeleteFunc(names, func(n string) bool { return n == kafkaName })
	}
	// An earlier release may have formatted another program's directory without joining a cluster yet.
	return findForeign(fsys, dir, names)
}

func findForeign(fsys vfs.FS, dir string, names []string) error {
	for _, name := range names {
		if program, ok := foreignMarkers[name]; ok {
			return &ForeignDirError{dir, program, name}
		}
	}
	for _, name := range names {
		if !kafkaPartitionDir.MatchString(name) {
			continue
		}
		// A file, or a directory that cannot be read, identifies nothing.
		files, _ := fsys.List(path.Join(dir, name))
		if at := slices.IndexFunc(files, kafkaSegmentFile.MatchString); at >= 0 {
			return &ForeignDirError{dir, apacheKafka, path.Join(name, files[at])}
		}
	}
	return nil
}
