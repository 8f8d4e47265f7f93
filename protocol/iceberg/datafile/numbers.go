package datafile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/schema"
)

// sighting records the name of a Protobuf field number in one schema. A number with a new name is a renamed field,
// unless a schema in between lacked it. Schema ids give that order, since the records of several versions interleave.
type sighting struct {
	key      string // see keyOf
	name     string // empty if the message lacked the number
	schemaID int32
}

// String returns the form in which s is stored among a column's keys.
func (s sighting) String() string {
	if s.name == "" {
		return fmt.Sprintf("%s removed in schema %d", s.key, s.schemaID)
	}
	return fmt.Sprintf("%s as %s in schema %d", s.key, s.name, s.schemaID)
}

func (n notes) sightings() (all []sighting) {
	for _, text := range n.keys {
		if field, number, ok := strings.Cut(text, " in schema "); ok {
			key, name, _ := strings.Cut(field, " as ")
			id, _ := strconv.ParseInt(number, 10, 32)
			all = append(all, sighting{strings.TrimSuffix(key, " removed"), name, int32(id)})
		}
	}
	return all
}

// numbering relates the field numbers of one schema to the columns of one struct.
type numbering struct {
	schemaID int32
	removals map[string][]int32 // by key, the schemas that lacked it
}

func numberingOf(slots []slot, schemaID int32) numbering {
	n := numbering{schemaID, map[string][]int32{}}
	for _, s := range slots {
		for _, seen := range s.sightings() {
			if seen.name == "" {
				n.removals[seen.key] = append(n.removals[seen.key], seen.schemaID)
			}
		}
	}
	return n
}

// continues reports whether no removal lies between a sighting and this schema.
func (n numbering) continues(seen sighting) bool {
	low, high := min(seen.schemaID, n.schemaID), max(seen.schemaID, n.schemaID)
	return !slices.ContainsFunc(n.removals[seen.key], func(id int32) bool { return low <= id && id <= high })
}

// reused reports whether a Protobuf field number (key) was removed and reused, so that the field with this name is not
// the one that s has stored under that number.
func (n numbering) reused(s slot, key, name string) bool {
	if len(n.removals[key]) == 0 {
		return false
	}
	own := slices.DeleteFunc(s.sightings(), func(seen sighting) bool { return seen.key != key })
	return len(own) > 0 && !slices.ContainsFunc(own, func(seen sighting) bool { return seen.name == name || n.continues(seen) })
}

// unrecorded returns the sightings of o's fields that the slots lack, by the position of each column.
func (n numbering) unrecorded(slots []slot, o *schema.Outline) map[int][]sighting {
	found, present := map[int][]sighting{}, map[string]bool{}
	filled, _ := assign(slots, o, n.schemaID)
	for i, m := range membersOf(o) {
		if keyOf(o, m, m.Name) == wholeValue {
			return nil
		}
		now := sighting{keyOf(o, m, m.Name), source(m.Name), n.schemaID}
		present[now.key] = true
		same := func(seen sighting) bool { return seen.key == now.key && seen.name == now.name && n.continues(seen) }
		for _, s := range filled[i] {
			if !slices.ContainsFunc(s.sightings(), same) {
				found[s.at] = append(found[s.at], now)
			}
		}
	}
	for _, s := range slots {
		for _, seen := range s.sightings() {
			lacking := strings.HasPrefix(seen.key, o.Name+"#") && !present[seen.key]
			if lacking && seen.schemaID < n.schemaID && n.continues(seen) {
				found[s.at] = append(found[s.at], sighting{key: seen.key, schemaID: n.schemaID})
			}
		}
	}
	return found
}
