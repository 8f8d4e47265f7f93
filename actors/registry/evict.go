package registry

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
)

// deletionTime returns the text of a version that is soft-deleted now. The texts sort by time, and only order evictions.
func (x *execution) deletionTime() string {
	if !x.level7 {
		return ""
	}
	return fmt.Sprintf("%010d", max(x.now.Unix(), 0))
}

// makeRoom permanently deletes soft-deleted versions if a new version has left its subject or the registry short of room.
// It begins well below the memory limit, so that a registry in a steady state raises no condition.
func (x *execution) makeRoom(added *row) {
	target := x.memory / 3 * 2
	needsMemory := x.evicts && x.state.meter.Used() > target
	if len(x.state.versions[x.subject]) <= maxVersions && !needsMemory {
		return
	}
	earlier := slices.DeleteFunc(slices.Clone(x.state.versions[x.subject]), func(v *row) bool { return v == added })
	for _, v := range earlier {
		if v.deleted && v.id == added.id { // the new version keeps the schema, so no record depends on this one
			x.evict(v)
		}
	}
	if !x.evicts {
		return
	}
	if latest(earlier, false) != nil {
		earlier = nil // a live subject may have records of its soft-deleted versions
	}
	x.evictOldest(earlier, func() bool { return len(x.state.versions[x.subject]) <= maxVersions })
	if x.state.meter.Used() > target {
		target -= target / 32 // so that this scan is rare
		x.evictOldest(x.state.versionsOfDeletedSubjects(), func() bool { return x.state.meter.Used() <= target })
	}
	// The subject may have been deleted only to get past a compatibility check, so its history goes last.
	x.evictOldest(earlier, func() bool { return x.state.meter.Used() <= x.memory/8*7 })
}

func (s *state) versionsOfDeletedSubjects() (found []*row) {
	for _, versions := range s.versions {
		if latest(versions, false) == nil {
			found = append(found, versions...)
		}
	}
	return found
}

func (x *execution) evictOldest(versions []*row, enough func() bool) {
	slices.SortFunc(versions, func(a, b *row) int {
		return cmp.Or(cmp.Compare(a.text, b.text), cmp.Compare(a.id, b.id), compareRows(a, b))
	})
	for _, v := range versions {
		if enough() {
			return
		}
		x.evict(v)
	}
}

// evict permanently deletes a soft-deleted version, unless a reference or a mode protects it, or the batch is full.
func (x *execution) evict(v *row) {
	protected := x.state.referrers[v.key] != nil || x.state.mode(v.name) != schemaapi.ReadWrite
	if protected || x.state.rows[v.key] == nil || len(x.changes) >= maxVersions {
		return
	}
	x.purge(v)
	x.evicted++
}

// adviceWhenFull lists the ways to free memory, as the start of an enumeration.
func (x *execution) adviceWhenFull() string {
	const advice = "delete unused subjects permanently, "
	if x.evicts {
		return advice
	}
	return advice + "let soft-deleted ones give way with " + config.EvictDeletedSubjects + ", "
}
