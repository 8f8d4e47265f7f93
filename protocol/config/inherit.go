package config

import (
	"maps"
	"slices"
	"strconv"
)

// Only a choice counts, and no change of the members is one. So members inherit the values of agreed settings:
//
//   - A node that joins takes the value in force of each setting that it does not set.
//   - When a node is lost, the others take the retention that it alone upheld.
//
// A member is passive in a setting if it is dead, or has only an inherited value. While that value adds nothing to those
// of the active members, it follows their changes and has no say. Otherwise it holds, until an operator releases it.

// corroboration is how many active members it takes to shorten the retention of passive ones: one file may be wrong.
const corroboration = 2

// basis is what the active members say about an agreed setting.
type basis struct {
	value   string
	choices int          // how many of them have more than the default
	members map[bool]int // how many there are, by Member.Controller
}

func (c choice) passive(r *row) bool {
	_, heir := c.member.Inherited[r.name]
	return c.member.Dead || (heir && !c.sets)
}

func (a *Agreement) basis(r *row) basis {
	active := slices.DeleteFunc(slices.Clone(a.ownChoices(r)), func(c choice) bool { return c.passive(r) })
	b := basis{value: r.canonicalDefault(), members: map[bool]int{}}
	for _, c := range active {
		b.members[c.member.Controller]++
		if c.chosen() {
			b.choices++
		}
	}
	if b.choices > 0 {
		b.value = r.merged(r.scope.counted(active))
	}
	return b
}

// covers reports whether a passive member's value changes nothing.
func (b basis) covers(r *row, c choice) bool {
	return b.members[c.member.Controller] > 0 && (c.text == b.value || !r.keepsMore(c.text, b.value))
}

// choices returns each member's value of a setting.
func (a *Agreement) choices(r *row) []choice {
	all := slices.Clone(a.ownChoices(r))
	var b basis
	if r.scope.merge != nil {
		b = a.basis(r)
	}
	for i := range all {
		c := &all[i]
		c.own = c.text
		switch {
		case r.scope.merge != nil:
			c.inherit(r, b)
		case c.member.Dead: // it uses nothing
			c.origin = originFollowed
		}
	}
	return all
}

func (c *choice) inherit(r *row, b basis) {
	switch text, heir := c.member.Inherited[r.name]; {
	case !heir:
	case c.passive(r) && c.origin != OriginCluster:
		c.text = text
	case r.scope.retains:
		c.text = r.merged([]choice{*c, {text: text}})
	}
	switch {
	case c.passive(r) && b.covers(r, *c):
		c.origin = originFollowed
	case c.text != c.own:
		c.origin = OriginInherited
	case c.member.Dead && c.sets:
		c.origin = OriginDead
	}
}

// succession computes what the members of next inherit.
type succession struct {
	next    *Agreement
	members []Member // those of next, with their new Inherited
}

func newSuccession(next *Agreement) *succession {
	s := &succession{next: next, members: slices.Clone(next.members)}
	for i := range s.members {
		s.members[i].Inherited = Merge(s.members[i].Inherited, nil)
	}
	return s
}

func (s *succession) result() *Agreement { return Agree(s.members, s.next.dynamic) }

// Next returns the agreement after a change of the members, their settings or the dynamic configs. changed is that
// agreement with the inheritance of before. joined has the members that have a new directory.
func (a *Agreement) Next(changed *Agreement, joined ...int32) *Agreement {
	rows, s := agreedRows(a, changed), newSuccession(changed)
	for _, id := range joined { // first, since their defaults must not count for the others
		if i := changed.index(id); i >= 0 {
			s.take(rows, i, a)
			s = newSuccession(s.result())
		}
	}
	reconfigured := map[string][]string{}
	for node := range mergeKeys(a.dynamic, changed.dynamic) {
		reconfigured[node] = Changed(a.dynamic[node], changed.dynamic[node])
	}
	for _, r := range rows {
		var nodes []string
		for node, names := range reconfigured {
			if slices.Contains(names, r.name) {
				nodes = append(nodes, node)
			}
		}
		s.carry(r, a, joined, nodes)
	}
	stays := func(m Member) bool { return changed.index(m.ID) >= 0 && !slices.Contains(joined, m.ID) }
	if slices.ContainsFunc(a.members, func(m Member) bool { return !stays(m) }) {
		return a.bequeath(s.result())
	}
	return s.result()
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

func (a *Agreement) index(id int32) int {
	return slices.IndexFunc(a.members, func(m Member) bool { return m.ID == id })
}

// carry takes one setting across a change. reconfigured has the keys of the dynamic configs in which it has changed.
func (s *succession) carry(r *row, before *Agreement, joined []int32, reconfigured []string) {
	earlier, b := before.choices(r), s.next.basis(r)
	for i, now := range s.next.ownChoices(r) {
		id := now.member.ID
		at := before.index(id)
		if at < 0 || slices.Contains(joined, id) {
			continue
		}
		was := earlier[at]
		followed := was.origin == originFollowed
		diedUnset := now.member.Dead && !was.member.Dead && was.origin == OriginDefault
		shortens := r.scope.retains && r.keepsMore(was.text, b.value)
		permitted := !shortens || len(reconfigured) > 0 || b.members[now.member.Controller] >= corroboration
		switch {
		case slices.Contains(reconfigured, ""), slices.Contains(reconfigured, strconv.Itoa(int(id))):
			s.release(r, i, b, followed)
		case followed && !now.passive(r): // it is back, or has a value of its own now
			delete(s.members[i].Inherited, r.name)
		case (followed || diedUnset) && permitted:
			s.follow(r, i, b)
		}
	}
}

// take gives a joining member the values in force, except where it has its own, or no other member of its role has one.
func (s *succession) take(rows []*row, i int, before *Agreement) {
	for _, r := range rows {
		own := s.next.ownChoices(r)[i]
		expected := slices.ContainsFunc(before.ownChoices(r), func(c choice) bool {
			_, heir := c.member.Inherited[r.name]
			peer := c.member.ID != own.member.ID && c.member.Controller == own.member.Controller
			return peer && (c.sets || heir)
		})
		if value, set := before.values[r.name]; set && expected && !own.sets {
			s.members[i].Inherited[r.name] = value
		}
	}
}

// follow gives a passive member the value of the active ones, if there are any.
func (s *succession) follow(r *row, i int, b basis) {
	all := s.next.ownChoices(r)
	own, inherited := all[i], s.members[i].Inherited
	_, heir := inherited[r.name]
	_, _, invalid := acceptBroker(r.name, b.value)
	switch {
	case b.members[own.member.Controller] == 0:
	case b.choices == 0 && !own.sets:
		delete(inherited, r.name)
	case !heir && (own.text == b.value || r.scope.abstains(own, all)):
	case invalid == nil: // not every setting has a default
		inherited[r.name] = b.value
	}
}

// release ends a member's hold on a setting. A passive member follows from then on, unless that would leave the decision
// to one file and its default keeps no more than it has inherited.
func (s *succession) release(r *row, i int, b basis, followed bool) {
	own := s.next.ownChoices(r)[i]
	text, heir := own.member.Inherited[r.name]
	defaultLifts := heir && r.keepsMore(own.text, text)
	follows := followed || own.member.Dead || b.choices >= corroboration || defaultLifts
	if own.passive(r) && follows && b.members[own.member.Controller] > 0 {
		s.follow(r, i, b)
		return
	}
	delete(s.members[i].Inherited, r.name)
}

// Released returns the agreement after an operator has confirmed the active members' own value of a setting, whose name
// is from Inheritable.
func (a *Agreement) Released(name string) *Agreement {
	if !IsAgreed(name) {
		return a
	}
	r, s := find(brokerRows, name), newSuccession(a)
	b := a.basis(r)
	for i, c := range a.choices(r) {
		if c.origin != originFollowed {
			s.release(r, i, b, false)
		}
	}
	return s.result()
}

// Reconfigured returns the agreement after a change of the dynamic configs, which are as for Agree.
func (a *Agreement) Reconfigured(dynamic map[string]map[string]string) *Agreement {
	return a.Next(Agree(a.members, dynamic))
}

// bequeath keeps the loss of members from shortening retention. next is the agreement without them.
func (a *Agreement) bequeath(next *Agreement) *Agreement {
	s, lost := newSuccession(next), map[string]string{}
	for _, r := range agreedRows(a, next) {
		if !r.scope.retains {
			continue
		}
		was, now := a.valueOf(r), next.valueOf(r)
		if next.basis(r).choices >= corroboration { // then a default is not worth keeping
			was, now = a.chosenValue(r), next.chosenValue(r)
		}
		if !r.keepsMore(was, now) {
			continue
		}
		lost[r.name] = was
		for i, c := range next.choices(r) {
			hasSay := c.sets || c.passive(r) || !c.member.Controller
			if hasSay && r.keepsMore(was, c.text) {
				s.members[i].Inherited[r.name] = r.merged([]choice{c, {text: was}})
			}
		}
	}
	out := s.result()
	out.lost = lost
	return out
}

// chosenValue returns the value that would be in force if defaults did not count, or the default if nobody has another.
func (a *Agreement) chosenValue(r *row) string {
	chosen := slices.DeleteFunc(a.choices(r), func(c choice) bool { return !c.chosen() })
	if len(chosen) == 0 {
		return r.canonicalDefault()
	}
	return r.merged(chosen)
}

// Inherited returns what a node inherits. If its settings are unknown, that is what it had, and what lost members upheld.
func (a *Agreement) Inherited(id int32, had map[string]string) map[string]string {
	if i := a.index(id); i >= 0 {
		return a.members[i].Inherited
	}
	return Merge(had, a.lost)
}
