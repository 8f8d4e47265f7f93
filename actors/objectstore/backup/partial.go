package backup

import (
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/wal"
)

// tolerance is what an attempt may leave out of its point. Each value includes the ones before.
type tolerance int

const (
	tolerateNothing tolerance = iota // below feature level 4, where every partition needs a row
	tolerateDeleted
	tolerateLeaderless
	tolerateFailed
)

// toleranceOf returns the tolerance of an attempt. Early attempts are strict, to give elections and repairs time to finish.
func toleranceOf(im *cluster.Image, attempt int) tolerance {
	switch {
	case !im.AtLeast(cluster.Level4):
		return tolerateNothing
	case attempt < maxAttempts-1:
		return tolerateDeleted
	case attempt < maxAttempts:
		return tolerateLeaderless
	}
	return tolerateFailed
}

// omissions are the partitions that an attempt has no row for.
type omissions struct {
	tolerance
	leaderless map[wal.GroupID]bool
	failed     map[wal.GroupID]string

	// The results of settle.
	lacks, deleted []string
}

// settle classifies the omitted partitions. It returns the cut's image without the omitted topics that have since been
// deleted, or an error if the omissions exceed the tolerance.
func (o *omissions) settle(cut, now *cluster.Image) (*cluster.Image, error) {
	im := *cut
	im.Topics = maps.Clone(im.Topics)
	im.ByID = maps.Clone(im.ByID)
	im.ByGroup = maps.Clone(im.ByGroup)
	im.ByStorageID = maps.Clone(im.ByStorageID)
	for _, name := range slices.Sorted(maps.Keys(cut.Topics)) {
		t := cut.Topics[name]
		for _, p := range t.Partitions {
			switch why, failed := o.failed[p.Group]; {
			case (!failed && !o.leaderless[p.Group]) || im.Topics[name] == nil:
			case now.Stored(t.StoredAs()) == nil:
				o.deleted = append(o.deleted, name)
				delete(im.Topics, name)
				delete(im.ByID, t.ID)
				delete(im.ByStorageID, t.StorageID)
			case !failed:
				o.lacks = append(o.lacks, fmt.Sprintf("%s-%d (no leader)", name, p.Index))
			case o.tolerance == tolerateFailed:
				o.lacks = append(o.lacks, fmt.Sprintf("%s-%d (%.300s)", name, p.Index, why))
			default:
				return nil, fmt.Errorf("cannot upload %s-%d: %s", name, p.Index, why)
			}
		}
	}
	for g, ref := range cut.ByGroup {
		if im.ByID[ref.Topic.ID] == nil {
			delete(im.ByGroup, g)
		}
	}
	return &im, nil
}
