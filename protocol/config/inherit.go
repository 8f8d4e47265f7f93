package config

import (
	"maps"
	"slices"
	"strconv"
)

// Adding or losing a node must not change an agreed setting, so members inherit values in two ways:
//
//   - Member.Inherited preserves the retention that was in effect before members were lost. It applies only if it
//     retains more data than the member's value.
//   - Member.Followed replaces the value of a passive member: one that has joined without the setting, or is dead. It
//     tracks the active members' value. A dead member's own retention applies until an operator confirms the
//     shorter one; see Agreement.Released.
//
// Below feature level 6 no member is passive, so that 0.4.0 computes the same values.

// minNodesToShorten is the number of active members required to shorten the retention of passive ones, since a single
// node's config file may be wrong.
const minNodesToShorten = 2

// passive reports whether the member is dead, or follows the other members' value without setting its own.
func (c choice) passive(r *row) bool {
	_, follows := c.member.Followed[r.name]
	return c.member.Dead || (follows && !c.sets)
}

// choices returns each known member's value of a setting after inheritance.
func (a *Agreement) choices(r *row) []choice {
	all := slices.Clone(a.ownChoices(r))
	for i := range all {
		c := &all[i]
		c.own = c.text
		if text, ok := c.member.Followed[r.name]; ok && c.passive(r) {
			c.text = text
		}
		if text, ok := c.member.Inherited[r.name]; ok && r.scope.retains {
			c.text = r.merged([]choice{{text: c.text}, {text: text}})
		}
		if c.text != c.own {
			c.origin = OriginInherited
		}
	}
	return all
}

// activeValue is the value of an agreed setting among the active members.
type activeValue struct {
	text string
	// Both maps are keyed by role, that is, by Member.Controller.
	members map[bool]int  // number of active members
	chosen  map[bool]bool // an active member has a configured or inherited value
}

func (a *Agreement) activeValue(r *row) activeValue {
	active := slices.DeleteFunc(a.choices(r), func(c choice) bool { return c.passive(r) })
	v := activeValue{text: r.canonicalDefault(), members: map[bool]int{}, chosen: map[bool]bool{}}
	for _, c := range active {
		v.members[c.member.Controller]++
		if c.chosen() {
			v.chosen[c.member.Controller] = true
		}
	}
	if len(v.chosen) > 0 {
		v.text = r.merged(r.scope.counted(active))
	}
	return v
}

// covers reports whether c is passive, its role has active members, and merging c would not change the active value.
func (v activeValue) covers(r *row, c choice) bool {
	return c.passive(r) && v.members[c.member.Controller] > 0 && (c.text == v.text || !r.keepsMore(c.text, v.text))
}

// follow makes the passive member m, whose choice is c, use the active members' value. m reverts to its own value if its
// role has no active members, or if neither they nor m configure the setting.
func (v activeValue) follow(r *row, c choice, m *Member) {
	_, follows := m.Followed[r.name]
	_, _, err := acceptBroker(r.name, v.text)
	switch {
	case v.members[m.Controller] == 0, !v.chosen[m.Controller] && !c.sets:
		delete(m.Followed, r.name)
	case err != nil: // not every setting has a default
	case follows || c.own != v.text:
		m.Followed[r.name] = v.text
	}
}

// edit returns the agreement after change has modified a copy of the members, which it gets by id.
func (a *Agreement) edit(change func(members map[int32]*Member)) *Agreement {
	members, byID := slices.Clone(a.members), map[int32]*Member{}
	for i := range members {
		m := &members[i]
		m.Inherited, m.Followed = Merge(m.Inherited), Merge(m.Followed)
		byID[m.ID] = m
	}
	change(byID)
	return Agree(members, a.dynamic)
}

// Member returns a member by its id, or nil.
func (a *Agreement) Member(id int32) *Member {
	if i := slices.IndexFunc(a.members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return &a.members[i]
	}
	return nil
}

// Next updates the inherited values after a change of the members, their settings or the dynamic configs, and returns
// the resulting agreement. changed reflects the change, but still carries the old inherited values. joined lists the
// members that have a new data directory.
func (a *Agreement) Next(changed *Agreement, joined ...int32) *Agreement {
	u := inheritanceUpdate{before: a, joined: joined, reconfigured: map[string][]string{}}
	for node := range mergeKeys(a.dynamic, changed.dynamic) {
		for _, name := range Changed(a.dynamic[node], changed.dynamic[node]) {
			u.reconfigured[name] = append(u.reconfigured[name], node)
		}
	}
	rows := agreedRows(a, changed)
	begun := changed.edit(func(members map[int32]*Member) { // first, since this changes the active members' value
		for _, r := range rows {
			u.disinherit(r, members)
			u.inheritOnJoin(r, changed, members)
		}
	})
	next := begun.edit(func(members map[int32]*Member) {
		for _, r := range rows {
			u.updateSetting(r, begun, members)
		}
	})
	lostOrBack := func(m Member) bool {
		now := changed.Member(m.ID)
		return now == nil || now.Dead != m.Dead || slices.Contains(joined, m.ID)
	}
	if slices.ContainsFunc(a.members, lostOrBack) {
		return a.preserveRetention(next)
	}
	return next
}

func mergeKeys[V any](a, b map[string]V) map[string]V {
	out := map[string]V{}
	maps.Copy(out, a)
	maps.Copy(out, b)
	return out
}

// agreedRows returns the agreed settings that a member of either agreement sets or inherits.
func agreedRows(a, b *Agreement) (rows []*row) {
	for _, name := range slices.Sorted(maps.Keys(mergeKeys(a.own, b.own))) {
		if IsAgreed(name) {
			rows = append(rows, find(brokerRows, name))
		}
	}
	return rows
}

// inheritanceUpdate describes the change that Next handles.
type inheritanceUpdate struct {
	before       *Agreement
	joined       []int32
	reconfigured map[string][]string // by setting, the ids of the nodes whose dynamic value changed; "" for the cluster
}

// reconfigures reports whether the change is of a dynamic config that applies to a member.
func (u inheritanceUpdate) reconfigures(r *row, id int32) bool {
	keys := u.reconfigured[r.name]
	return slices.Contains(keys, "") || slices.Contains(keys, strconv.Itoa(int(id)))
}

// disinherit drops the inherited value of each member whose dynamic config for the setting has changed.
func (u inheritanceUpdate) disinherit(r *row, members map[int32]*Member) {
	for id, m := range members {
		if u.reconfigures(r, id) {
			delete(m.Inherited, r.name)
		}
	}
}

// inheritOnJoin makes each joining member follow the effective value, unless it sets its own, or no other member of its
// role sets or inherits one.
func (u inheritanceUpdate) inheritOnJoin(r *row, now *Agreement, members map[int32]*Member) {
	for _, c := range now.ownChoices(r) {
		m := members[c.member.ID]
		if !m.CanFollow || !slices.Contains(u.joined, m.ID) {
			continue
		}
		expected := slices.ContainsFunc(u.before.choices(r), func(other choice) bool {
			_, follows := other.member.Followed[r.name]
			peer := other.member.ID != m.ID && other.member.Controller == m.Controller
			return peer && (other.sets || follows || other.origin == OriginInherited)
		})
		delete(m.Followed, r.name)
		if value, set := u.before.values[r.name]; set && expected && !c.sets {
			m.Followed[r.name] = value
		}
	}
}

// updateSetting lets the passive members follow a change of one setting.
func (u inheritanceUpdate) updateSetting(r *row, now *Agreement, members map[int32]*Member) {
	earlier := u.before.choices(r)
	was := u.before.activeValue(r)
	active := now.activeValue(r)
	for _, c := range now.choices(r) {
		m := members[c.member.ID]
		followed := slices.ContainsFunc(earlier, func(e choice) bool {
			return e.member.ID == m.ID && e.text == c.text && was.covers(r, e)
		})
		_, follows := m.Followed[r.name]
		peers := active.members[m.Controller]
		shortens := r.scope.retains && r.keepsMore(c.text, active.text)
		permitted := !shortens || len(u.reconfigured[r.name]) > 0 || peers >= minNodesToShorten
		switch {
		case !c.passive(r): // it may be back, or have a value of its own now
			delete(m.Followed, r.name)
		case r.scope.retains && !follows: // a dead member keeps its own retention
		case u.reconfigures(r, m.ID), followed && peers > 0 && permitted:
			active.follow(r, c, m)
		case r.scope.retains && !active.covers(r, c): // pin the longer retention, even if a default temporarily covers it
			m.Inherited[r.name] = c.text
		}
	}
}

// preserveRetention keeps a change of the members from shortening retention. next is the agreement after it.
func (a *Agreement) preserveRetention(next *Agreement) *Agreement {
	lost := map[string]string{}
	for _, r := range agreedRows(a, next) {
		if was := a.valueOf(r); r.scope.retains && r.keepsMore(was, next.valueOf(r)) {
			lost[r.name] = was
		}
	}
	if len(lost) == 0 {
		return next
	}
	return next.edit(func(members map[int32]*Member) {
		for _, m := range members {
			maps.Copy(m.Inherited, lost)
			if !m.CanFollow {
				capForLevel5(m.Inherited)
			}
			if m.Controller { // a dedicated controller inherits only settings that it sets itself
				maps.DeleteFunc(m.Inherited, func(name, _ string) bool { return m.Static[name] == "" })
			}
		}
	})
}

// Released returns the agreement without the inherited values of a setting, for when an operator confirms the active
// members' own value. name must be a result of Inheritable.
func (a *Agreement) Released(name string) *Agreement {
	if !IsAgreed(name) {
		return a
	}
	r := find(brokerRows, name)
	own := a.edit(func(members map[int32]*Member) {
		for _, m := range members {
			delete(m.Inherited, name)
		}
	})
	return own.edit(func(members map[int32]*Member) {
		active := own.activeValue(r)
		for _, c := range own.choices(r) {
			if c.passive(r) && !active.covers(r, c) {
				active.follow(r, c, members[c.member.ID])
			}
		}
	})
}

// Reconfigured returns the agreement after a change of the dynamic configs, which are as for Agree.
func (a *Agreement) Reconfigured(dynamic map[string]map[string]string) *Agreement {
	return a.Next(Agree(a.members, dynamic))
}
