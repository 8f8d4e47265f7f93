package tier

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
)

// Prefix begins the keys of all tiered objects.
const Prefix = "segments/"

// pageSuffix and the level end the key of a page.
const pageSuffix = ".index"

// eraSuffix and the era follow the hash, unless the era is 0.
const eraSuffix = ".era"

// branchSuffix and the branch follow the era, unless the branch is 0.
const branchSuffix = ".branch"

// Dir is the directory of one tier generation (State.Generation) of a partition:
// segments/TOPIC_ID/PARTITION-GROUP/GENERATION/. Only the topic id is unique: a cluster that was rolled back uses group
// numbers again.
type Dir struct {
	Topic      kafka.TopicID
	Partition  int32
	Group      wal.GroupID
	Generation uint32
}

func (d Dir) String() string { return fmt.Sprintf("%s%d/", d.Parent(), d.Generation) }

// Parent returns the directory of all tier generations of the partition.
func (d Dir) Parent() string {
	return fmt.Sprintf("%s%s/%d-%d/", Prefix, d.Topic, d.Partition, d.Group)
}

// Key is the parsed key of a tiered object that covers the offsets [Base, Next).
type Key struct {
	Dir
	Base, Next int64
	Hash       string
	Level      int // 0 for a segment object, 1 for a page of segment objects, 2 for a page of pages, and so on
	// Era is the cluster's era (cluster.Fence) at the first upload of these offsets. Each takeover of the prefix starts
	// a new era. The era never decreases along a log.
	Era uint64
	// Branch is State.Branch at the upload. It distinguishes a log's objects from unadopted ones with the same offsets.
	Branch uint64
}

// KeyOf returns the key of an object.
func (d Dir) KeyOf(o *remote.Object, level int, era uint64) string {
	return Key{d, o.Base, o.Next, o.Hash, level, era, 0}.String()
}

// EraOf returns the era of a row, or 0 if it is inherited.
func (d Dir) EraOf(o *remote.Object) uint64 {
	if k, ok := ParseKey(o.Key); ok && o.Store == "" && k.Dir == d {
		return k.Era
	}
	return 0
}

func (k Key) String() string {
	name := k.Dir.String() + (&remote.Object{Base: k.Base, Next: k.Next, Hash: k.Hash}).FileName()
	if k.Era > 0 {
		name += eraSuffix + strconv.FormatUint(k.Era, 10)
	}
	if k.Branch > 0 {
		name += branchSuffix + strconv.FormatUint(k.Branch, 10)
	}
	if k.Level > 0 {
		return name + pageSuffix + strconv.Itoa(k.Level)
	}
	return name
}

// ParseKey accepts exactly what Key.String returns.
func ParseKey(text string) (k Key, ok bool) {
	name, level, _ := strings.Cut(text, pageSuffix)
	name, branch, _ := strings.Cut(name, branchSuffix)
	name, era, _ := strings.Cut(name, eraSuffix)
	parts := strings.Split(name, "/")
	if len(parts) != 5 {
		return k, false
	}
	partition, group, _ := strings.Cut(parts[2], "-")
	file := strings.Split(parts[4], "-")
	id, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || len(file) != 3 || strings.Trim(file[2], "0123456789abcdef") != "" {
		return k, false
	}
	number := func(s string) int64 { // the round trip below rejects malformed numbers
		n, _ := strconv.ParseInt(s, 10, 64)
		return n
	}
	k = Key{Base: number(file[0]), Next: number(file[1]), Hash: file[2], Level: int(number(level))}
	k.Partition, k.Group = int32(number(partition)), wal.GroupID(number(group))
	k.Generation = uint32(number(parts[3]))
	k.Era = uint64(number(era))
	k.Branch = uint64(number(branch))
	copy(k.Topic[:], id)
	return k, k.String() == text
}
