package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Member is a node of the cluster.
type Member struct {
	ID         int32
	Controller bool              // a dedicated controller
	Static     map[string]string // see Settings.Shared; nil if unknown, in which case the member is ignored
	Inherited  map[string]string // retention settings preserved from lost members; see inherit.go

	// The remaining fields are zero below feature level 6.
	CanFollow bool
	Dead      bool              // the autopilot has declared it dead
	Followed  map[string]string // the active members' values; see inherit.go
}

// Difference reports a setting whose value differs between nodes or is inherited, and so needs an operator's attention.
type Difference struct {
	Names    []string // the setting and its synonyms; values are in the unit of the first
	Variants []Variant
	// Agreed is true if all nodes use Value. Otherwise each uses its own.
	Agreed bool
	Value  string
	// OwnIsLikely is true if the running nodes' own value is more likely intended than an inherited Value: several of them
	// set it, or Value is only the default.
	OwnIsLikely bool
}

// Variant is one value of a setting, and the nodes that have it from one origin.
type Variant struct {
	Value  string
	Origin Origin
	Nodes  []int32
}

// Origin says why a node has a value.
type Origin string

// The origins, by rising precedence.
const (
	OriginDefault   Origin = "default"
	OriginStatic    Origin = "static"
	OriginCluster   Origin = "dynamic default"
	OriginNode      Origin = "dynamic"
	OriginInherited Origin = "inherited from removed nodes or earlier settings"
	OriginDead      Origin = "dead, with its last value"
)

// Agreement is the result of reconciling the settings of a cluster's members. For an agreed setting, one whose scope has
// a merge function, all nodes use the merged value; other registered settings are only compared. Every node computes the
// same Agreement.
type Agreement struct {
	Differences []Difference // by name
	// CompactionDeferred is true if some brokers compact by default, but the agreed cleanup policy does not.
	CompactionDeferred bool

	members   []Member
	known     []Member // members whose static settings are known
	dynamic   map[string]map[string]string
	own       map[string][]choice // values before inheritance, for each setting that a member sets or inherits
	values    map[string]string   // merged values of the agreed settings that any member sets
	overrides map[int32]map[string]string
}

// choice is a member's value of one setting.
type choice struct {
	member *Member
	text   string
	origin Origin
	sets   bool   // the member's file or its own dynamic config has the setting
	own    string // the text before inheritance
}

func (c choice) compacts() bool {
	return !c.member.Controller && strings.Contains(c.own+c.text, "compact")
}

// Agree reconciles the members' settings according to each setting's scope. members must be sorted by id. dynamic maps a
// node id to its dynamic broker configs, and "" to the cluster-wide defaults.
func Agree(members []Member, dynamic map[string]map[string]string) *Agreement {
	a := &Agreement{members: members, dynamic: maps.Clone(dynamic), own: map[string][]choice{},
		values: map[string]string{}, overrides: map[int32]map[string]string{}}
	a.known = slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Static == nil })
	add := func(i int, origin Origin, source map[string]string) {
		for name, text := range source {
			r := find(brokerRows, name)
			if r == nil || !r.scope.registered { // a setting of a later release
				continue
			}
			a.own[name] = a.ownChoices(r)
			if c := &a.own[name][i]; origin != OriginInherited {
				c.text, c.origin = text, origin
				c.sets = c.sets || origin != OriginCluster
			}
		}
	}
	forAll := canonical(dynamic[""])
	for i, m := range a.known {
		a.overrides[m.ID] = map[string]string{}
		add(i, OriginStatic, m.Static)
		add(i, OriginCluster, forAll)
		add(i, OriginNode, canonical(dynamic[strconv.Itoa(int(m.ID))]))
		add(i, OriginInherited, m.Inherited)
		add(i, OriginInherited, m.Followed)
	}
	for _, name := range slices.Sorted(maps.Keys(a.own)) {
		r := find(brokerRows, name)
		a.reconcile(r, a.choices(r))
	}
	return a
}

// ownChoices returns each known member's value of a setting before inheritance.
func (a *Agreement) ownChoices(r *row) []choice {
	if own := a.own[r.name]; own != nil {
		return own
	}
	return defaultChoices(r, a.known)
}

func defaultChoices(r *row, members []Member) []choice {
	out, text := make([]choice, len(members)), r.canonicalDefault()
	for i := range members {
		out[i] = choice{member: &members[i], text: text, origin: OriginDefault}
	}
	return out
}

// reconcile computes the merged value, the per-member overrides and any Difference for one setting.
func (a *Agreement) reconcile(r *row, all []choice) {
	d := Difference{Names: r.spellings(), Agreed: r.scope.merge != nil}
	if !d.Agreed { // a dead node uses nothing
		all = slices.DeleteFunc(all, func(c choice) bool { return c.member.Dead })
	}
	counted := r.scope.counted(all)
	if len(counted) == 0 {
		return
	}
	first, shown := counted[0].text, counted
	if d.Agreed {
		d.Value = r.merged(counted)
		a.values[r.name] = d.Value
		d.OwnIsLikely = d.Value == r.canonicalDefault() || a.countConfigured(r) >= minNodesToShorten
		shown = a.reported(r, counted)
	}
	d.Variants = variants(shown)
	if r.means == "cleanup.policy" && !strings.Contains(d.Value, "compact") {
		a.CompactionDeferred = slices.ContainsFunc(counted, choice.compacts)
	}
	for _, c := range all {
		switch {
		case d.Agreed && c.own != d.Value:
			a.overrides[c.member.ID][r.name] = d.Value
		case d.Agreed, c.origin != OriginDefault, strings.HasPrefix(first, digestPrefix):
		case r.scope.abstains(c, all): // a controller validates configs as the brokers would
			a.overrides[c.member.ID][r.name] = first
		}
	}
	if slices.ContainsFunc(shown, func(c choice) bool { return c.text != shown[0].text || c.origin == OriginInherited }) {
		a.Differences = append(a.Differences, d)
	}
}

// countConfigured returns how many members that are not dead have the setting configured, statically or dynamically.
func (a *Agreement) countConfigured(r *row) (count int) {
	for _, c := range a.ownChoices(r) {
		if c.chosen() && !c.member.Dead {
			count++
		}
	}
	return count
}

// reported returns the choices of an agreed setting to show to an operator. It omits passive members that do not affect
// the value.
func (a *Agreement) reported(r *row, counted []choice) (out []choice) {
	active := a.activeValue(r)
	for _, c := range counted {
		if active.covers(r, c) {
			continue
		}
		if c.member.Dead && c.origin != OriginInherited {
			c.origin = OriginDead
		}
		out = append(out, c)
	}
	return out
}

func (s scope) counted(all []choice) []choice {
	return slices.DeleteFunc(slices.Clone(all), func(c choice) bool { return s.abstains(c, all) })
}

// abstains reports whether c is left out of the merge and the comparison. A withheld value always is. So is the value of
// a role that may omit the setting, if no member of that role has chosen one. Dedicated controllers may omit any setting
// and brokers the controller's settings, except those of access control.
func (s scope) abstains(c choice, all []choice) bool {
	if c.text == withheld {
		return true
	}
	mayOmit := !s.access && (c.member.Controller || s.controller)
	return mayOmit && !slices.ContainsFunc(all, func(other choice) bool {
		return other.member.Controller == c.member.Controller && other.chosen()
	})
}

// chosen reports whether an operator has given the value, to this member or to one that it inherits from.
func (c choice) chosen() bool { return c.origin != OriginDefault }

// merged combines choices of an agreed setting with its scope's merge function.
func (r *row) merged(choices []choice) string {
	var held *value
	for _, c := range choices {
		v, err := r.parse(c.text)
		if err != nil { // unset, without a default
			continue
		}
		if held != nil {
			v = r.scope.merge(*held, v)
		}
		held = &v
	}
	if held == nil {
		panic("BUG: no member has a valid " + r.name)
	}
	return held.text
}

func variants(choices []choice) (out []Variant) {
	for _, c := range choices {
		i := slices.IndexFunc(out, func(v Variant) bool { return v.Value == c.text && v.Origin == c.origin })
		if i < 0 {
			i = len(out)
			out = append(out, Variant{Value: c.text, Origin: c.origin})
		}
		out[i].Nodes = append(out[i].Nodes, c.member.ID)
	}
	return out
}

// Overrides returns the values that a member uses instead of its own.
func (a *Agreement) Overrides(id int32) map[string]string { return a.overrides[id] }

func (a *Agreement) valueOf(r *row) string {
	if text, set := a.values[r.name]; set {
		return text
	}
	return r.canonicalDefault()
}

// keepsMore reports whether merging in text would change the value `than`. For a retention setting, this means that text
// keeps data that `than` would delete.
func (r *row) keepsMore(text, than string) bool {
	return r.merged([]choice{{text: text}, {text: than}}) != than
}

// Value returns the effective value of an agreed setting. name must be a result of Inheritable.
func (a *Agreement) Value(name string) string { return a.valueOf(find(brokerRows, name)) }

// Inheritable returns the name under which a setting or its synonym is inherited, or "" if it never is.
func Inheritable(name string) string {
	if !IsAgreed(name) {
		return ""
	}
	return find(brokerRows, name).spellings()[0]
}

// IsAgreed reports whether all nodes use one value of a broker config.
func IsAgreed(name string) bool {
	r := find(brokerRows, name)
	return r != nil && r.scope.merge != nil
}
