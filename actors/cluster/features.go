package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Feature is something that the cluster as a whole can do (KIP-584), with the levels that this program
// supports. A level is finalized when the cluster is formed, or when somebody asks for it and every node
// supports it. Level 0 means that the feature is off.
type Feature struct {
	Name     string
	Min, Max int16
	// Before is the level of clusters that were formed before levels were stored.
	Before int16
	// Fixed features cannot be lowered.
	Fixed bool
	// Level3Max, unless 0, is the highest level below Level4. A feature that is there rises to Max with Level4.
	Level3Max int16
}

// Features lists the features that work, by name. Some are always on. Raft provides two: leaders are
// elected among replicas that have all acknowledged records (eligible.leader.replicas.version), and voters
// can change at runtime (kraft.version). Metadata hold what Apache Kafka's metadata.version 4.4-IV2 does, in
// formats of our own that ChronikVersion versions.
var Features = []Feature{
	{Name: ChronikVersion, Min: int16(Level1), Max: int16(MaxLevel), Before: int16(Level1), Fixed: true},
	{Name: "eligible.leader.replicas.version", Min: 1, Max: 1, Before: 1, Fixed: true},
	{Name: "group.version", Min: 0, Max: 1, Before: 1}, // KIP-848
	{Name: "kraft.version", Min: 1, Max: 1, Before: 1, Fixed: true},
	{Name: MetadataVersion, Min: 30, Max: 33, Before: 30, Fixed: true, Level3Max: 30},
	// KIP-932; older nodes cannot answer others about share groups. Level 2 adds dead-letter queues (KIP-1191).
	{Name: ShareVersion, Min: 0, Max: 2, Level3Max: 1},
	{Name: StreamsVersion, Min: 0, Max: 1}, // KIP-1071; older nodes lose the records of streams groups
	// KIP-890. Requests of all versions are always served. The level tells clients which version to
	// use, and decides how the broker itself aborts a transaction: after a timeout, or when another
	// producer takes over.
	{Name: TransactionVersion, Min: 0, Max: 2},
}

// The names of the features that the code refers to.
const (
	GroupVersion       = "group.version"
	MetadataVersion    = "metadata.version"
	ShareVersion       = "share.version"
	StreamsVersion     = "streams.version"
	TransactionVersion = "transaction.version"
)

// FeatureOf returns the feature of a name, or nil if this program does not know it.
func FeatureOf(name string) *Feature {
	at := slices.IndexFunc(Features, func(f Feature) bool { return f.Name == name })
	if at < 0 {
		return nil
	}
	return &Features[at]
}

// HeldBack reports whether only the cluster's feature level keeps a feature below Max.
func (f *Feature) HeldBack(im *Image) bool {
	return f.Level3Max > 0 && im.Level(f.Name) == f.Level3Max && !im.AtLeast(Level4)
}

// Level returns the finalized level of a feature, or 0.
func (im *Image) Level(name string) int16 {
	if l, ok := im.Levels[name]; ok {
		return l
	}
	if f := FeatureOf(name); f != nil {
		return f.Before
	}
	return 0
}

// Supports lists the levels of features that a node's program supports, by name: "group.version:0-1 …". It
// is "" for programs older than this list: these support the levels in Feature.Before, and cannot read
// records about features.
type Supports string

// OwnSupport returns what this program supports.
func OwnSupport() Supports {
	var out []string
	for _, f := range Features {
		out = append(out, fmt.Sprintf("%s:%d-%d", f.Name, f.Min, f.Max))
	}
	return Supports(strings.Join(out, " "))
}

// Range returns the levels of a feature that a node supports. If it does not know the feature, ok is false.
func (s Supports) Range(name string) (least, most int16, ok bool) {
	for _, word := range strings.Fields(string(s)) {
		n, r, _ := strings.Cut(word, ":")
		a, b, cut := strings.Cut(r, "-")
		if n != name || !cut {
			continue
		}
		x, err := strconv.ParseInt(a, 10, 16)
		y, err2 := strconv.ParseInt(b, 10, 16)
		return int16(x), int16(y), err == nil && err2 == nil
	}
	if s == "" || name == ChronikVersion { // the first release does not list ChronikVersion
		if f := FeatureOf(name); f != nil && f.Before > 0 {
			return f.Before, f.Before, true
		}
	}
	return 0, 0, false
}

// Knows reports whether a node can serve a cluster in which a feature is finalized at a level. Level 0 needs
// no support.
func (s Supports) Knows(name string, level int16) bool {
	least, most, ok := s.Range(name)
	return level == 0 || ok && least <= level && level <= most
}
