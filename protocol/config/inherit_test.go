package config

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// history applies changes to a cluster as its metadata leader does. The nodes' files have at most one setting.
type history struct {
	name   string
	level6 bool
	*Agreement
}

// file returns the static settings with a value, or none for "".
func (h *history) file(value string) map[string]string {
	if value == "" {
		return map[string]string{}
	}
	return map[string]string{h.name: value}
}

// newHistory forms a cluster from values that are separated by "|". The ids begin with 1.
func newHistory(name, values string, level6 bool) *history {
	h := &history{name: name, level6: level6}
	var members []Member
	for i, value := range strings.Split(values, "|") {
		members = append(members, Member{ID: int32(i + 1), Static: h.file(value), CanFollow: h.level6})
	}
	h.Agreement = Agree(members, nil)
	return h
}

// step applies "VERB ID VALUE". The id of all nodes is 0.
func (h *history) step(text string) {
	words := append(strings.Fields(text), "", "")
	number, _ := strconv.Atoi(words[1])
	id, value := int32(number), words[2]
	members := slices.Clone(h.members)
	i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
	var joined []int32
	switch words[0] {
	case "join":
		members = append(slices.DeleteFunc(members, func(m Member) bool { return m.ID == id }),
			Member{ID: id, Static: h.file(value), CanFollow: h.level6})
		slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
		joined = append(joined, id)
	case "file":
		if members[i].Static[h.name] != value {
			members[i].Static = h.file(value)
			members[i].Inherited, members[i].Followed = nil, nil
		}
	case "remove":
		members = slices.Delete(members, i, i+1)
	case "die", "return":
		members[i].Dead = h.level6 && words[0] == "die"
	case "dynamic":
		dynamic := mergeKeys(h.dynamic, nil)
		dynamic[strings.TrimPrefix(words[1], "0")] = h.file(value)
		h.Agreement = h.Reconfigured(dynamic)
		return
	case "confirm":
		h.Agreement = h.Released(h.name)
		return
	case "legacy": // 0.4.0 has removed a node
		for i := range members {
			members[i].Inherited = h.file(value)
		}
	}
	h.Agreement = h.Next(Agree(members, h.dynamic), joined...)
}

// String returns the value in force, with "!" if doctor reports the setting.
func (h *history) String() string { return h.Value(h.name) + strings.Repeat("!", len(h.Differences)) }

func TestOnlyAChoiceCounts(t *testing.T) {
	const bytes, ms, week = "log.retention.bytes", "log.retention.ms", "604800000"
	for what, c := range map[string]struct{ name, founders, steps string }{
		"a joiner lifts nothing":       {bytes, "4|4|4", "join 4 = 4; remove 4 = 4"},
		"a joiner deletes nothing":     {ms, "-1|-1|-1", "join 4 = -1; join 5 1 = -1!; remove 5 = -1"},
		"joiners outnumber":            {bytes, "4", "join 2 = 4; join 3 = 4; remove 2 = 4; remove 3 = 4"},
		"segments stay small":          {"log.segment.bytes", "2000000|2000000", "join 3 = 2000000"},
		"a replaced disk":              {bytes, "4|4|4", "join 3 = 4; remove 3 = 4"},
		"a follower follows":           {bytes, "4|4", "join 3; file 1 2 = 4!; file 2 2 = 2; file 1 8 = 8!; file 1 2 = 2"},
		"rolling removal of a limit":   {bytes, "4|4", "join 3; file 1 = -1!; file 2 = -1; file 1 4 = -1!; file 2 4 = -1!"},
		"a file is missing for once":   {bytes, "4|4", "join 3; file 1 = -1!; file 1 4 = 4"},
		"rolling removal of -1":        {ms, "-1|-1", "join 3; file 1 = -1!; file 2 = " + week},
		"rolling addition":             {ms, "||", "join 4; file 1 1; file 2 1; file 3 1 = " + week + "!; file 4 1 = 1"},
		"one file shortens nothing":    {ms, "-1", "join 2; join 3; file 1 1 = -1!; confirm = 1"},
		"confirm lifts nothing":        {bytes, "4", "join 2; file 1 2 = 4!; confirm = 2"},
		"the choosers leave":           {bytes, "4|4", "join 3; join 4; remove 1 = 4; remove 2 = 4!; file 3 4 = 4"},
		"heirs outvote a joiner":       {ms, "-1|-1", "join 3; remove 1; remove 2 = -1!; join 4 1; join 5 1 = -1!; confirm = 1"},
		"a choice outlasts its node":   {bytes, "4|4|-1", "join 4; remove 3 = -1!; confirm = 4"},
		"a choice outlasts a default":  {bytes, "4|4||-1", "remove 4 = -1!; remove 3 = -1!; confirm = 4"},
		"so does a default":            {bytes, "4|4|4|", "remove 4 = -1!; confirm = 4"},
		"a default outlasts one file":  {ms, "1|", "remove 2 = " + week + "!; confirm = 1"},
		"a short choice is not taken":  {ms, "1|1||5", "remove 4 = " + week + "!"},
		"the state of 0.4.0":           {bytes, "4|4|4", "legacy 0 -1 = -1!; file 1 4 = -1!; join 4 = -1!; confirm = 4"},
		"keeping what is inherited":    {bytes, "4|4", "legacy 0 -1; join 3; file 1 -1 = -1!; file 2 -1 = -1"},
		"a dynamic default":            {bytes, "4|4", "join 3; dynamic 0 2 = 2; join 4; dynamic 0 = 4"},
		"a dynamic value of one node":  {bytes, "4", "join 2; dynamic 1 8 = 8; dynamic 1 = 4"},
		"dead nodes hold, then follow": {ms, "9|9", "join 3 9; join 4 9; die 1; die 2; file 3 5; file 4 5 = 9!; confirm = 5; file 3 3; file 4 3 = 3"},
		"they follow other settings":   {"autopilot.settle.ms", "9000|9000|9000", "die 1; file 2 5000; file 3 5000 = 5000"},
		"a dead node returns":          {ms, "9|9|9", "die 1; file 2 5; file 3 5; confirm = 5; return 1 = 9!"},
		"a default hides a dead node":  {bytes, "2|2|100", "die 3; file 2 = -1!; file 2 2 = 100!; dynamic 0 7 = 7; dynamic 0 = 100!"},
		"a default hides an heir":      {bytes, "100", "join 2; remove 1; join 3 2; join 4 2; file 4 = -1!; file 4 2 = 100!; confirm = 2"},
		"a dead default":               {bytes, "|4|4", "die 1 = -1!; confirm = 4; remove 1 = 4"},
		"a dead default is removed":    {ms, "|1|1", "die 1 = " + week + "!; remove 1 = " + week + "!; confirm = 1"},
		"a default's disk is lost":     {ms, "|1|1", "join 1 1 = " + week + "!; confirm = 1"},
		"an outage starts no cleaner":  {"log.cleanup.policy", "|compact|compact", "die 1 = !; confirm = compact"},
		"a dead node's new file":       {ms, "9|9|9", "die 1; file 2 5; file 3 5; confirm = 5; file 1 -1 = -1!"},
		"new files end inheritance":    {ms, "5|5|9", "remove 3 = 9!; join 4; file 1 3 = 9!; file 2 3 = 3"},
		"a dead default holds":         {ms, "||", "die 1; file 2 -1; file 3 -1 = -1; file 2 1; file 3 1 = " + week + "!"},
		"a dead node's choice holds":   {ms, "9|5|5", "die 1 = 9!; confirm = 5; remove 1 = 5"},
		"a setting without a default":  {"autopilot.mode", "off|off", "join 3 = off; file 1; file 2 = "},
	} {
		h := newHistory(c.name, c.founders, true)
		for step := range strings.SplitSeq(c.steps, "; ") {
			step, want, checked := strings.Cut(step, " = ")
			h.step(step)
			if checked && h.String() != want {
				t.Errorf("%s: after %q it is %s, expected %s: %+v", what, step, h, want, h.Differences)
			}
		}
	}
}

// checkChoicesHold checks that no member's setting keeps more than is in force, and that it would shorten nothing if
// one of them started without its file for once.
func (h *history) checkChoicesHold(t *testing.T, when string, m Member) {
	t.Helper()
	r, inForce := find(brokerRows, h.name), h.Value(h.name)
	for _, other := range h.members {
		if own := other.Static[h.name]; own != "" && r.keepsMore(own, inForce) {
			t.Fatalf("%s: node %d has chosen %s, but %s is in force", when, other.ID, own, inForce)
		}
	}
	if len(m.Inherited) > 0 { // a change of its file ends that
		return
	}
	branch := *h
	branch.step(fmt.Sprint("file ", m.ID))
	branch.step(fmt.Sprint("file ", m.ID, " ", m.Static[h.name]))
	if r.keepsMore(inForce, branch.Value(h.name)) {
		t.Fatalf("%s: two restarts of node %d shorten %s to %s", when, m.ID, inForce, &branch)
	}
}

// TestChangesOfMembersChooseNothing draws histories. No change of the members may shorten the retention in force,
// a node without the setting changes nothing, and equal files with a confirmation always give their value.
func TestChangesOfMembersChooseNothing(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		value := func() string { return []string{"", "", "-1", "1", "5", "999999999"}[random.IntN(6)] }
		name := []string{"log.retention.ms", "log.retention.bytes"}[seed%2]
		h, r := newHistory(name, value()+"|"+value()+"|"+value(), true), find(brokerRows, name)
		var steps []string
		for next := 4; len(steps) < 20; next++ {
			m, before := h.members[random.IntN(len(h.members))], h.Value(name)
			step := []string{fmt.Sprint("join ", next), fmt.Sprint("join ", next, " ", value()), fmt.Sprint("remove ", m.ID),
				fmt.Sprint("die ", m.ID), fmt.Sprint("return ", m.ID), fmt.Sprint("file ", m.ID, " ", value())}[random.IntN(6)]
			if m.ID == 1 && (strings.HasPrefix(step, "remove") || strings.HasPrefix(step, "die")) {
				continue
			}
			steps = append(steps, step)
			h.step(step)
			after := h.Value(name)
			if step == fmt.Sprint("join ", next) && after != before {
				t.Fatalf("seed %d: %s became %s by %q", seed, before, after, steps)
			}
			h.checkChoicesHold(t, fmt.Sprintf("seed %d, after %q", seed, steps), h.members[random.IntN(len(h.members))])
			if !strings.HasPrefix(step, "file") && r.keepsMore(before, after) {
				t.Fatalf("seed %d: %s was shortened to %s by %q", seed, before, after, steps)
			}
		}
		for _, m := range h.members {
			if !m.Dead {
				h.step(fmt.Sprint("file ", m.ID, " 3"))
			}
		}
		h.step("confirm")
		if h.String() != "3" {
			t.Fatalf("seed %d: it is %s after %q: %+v", seed, h, steps, h.Differences)
		}
	}
}

func TestLostWithTheFirstNode(t *testing.T) {
	for files, want := range map[string]map[string]string{
		"log.retention.hours=-1 num.partitions=9|":     {"log.retention.ms": "-1"},
		"log.retention.hours=-1|log.retention.hours=1": {"log.retention.ms": "-1"},
		"|log.retention.bytes=1":                       {"log.retention.bytes": "-1"},
		"log.retention.hours=1|":                       {},
		"log.cleanup.policy=compact|":                  {"log.cleanup.policy": ""},
		"controller backup.retention.ms=-1|":           {"backup.retention.ms": "-1"},
		"log.retention.hours=-1|controller":            {},
		"|log.retention.bytes=1|log.retention.bytes=1": {"log.retention.bytes": "-1"},
	} {
		members, _ := membersOf(files)
		if got := Agree(members, nil).Next(Agree(members[1:], nil)).Member(1).Inherited; !maps.Equal(got, want) {
			t.Errorf("%s: %v", files, got)
		}
	}
}

func TestJoinerTakesOnlyFromItsRole(t *testing.T) {
	for files, want := range map[string]map[string]string{
		"log.retention.hours=1 message.max.bytes=5|":  {"log.retention.ms": "3600000"},
		"log.retention.hours=1|controller":            {},
		"controller log.retention.hours=1|":           {},
		"controller backup.retention.ms=5|controller": {"backup.retention.ms": "5"},
	} {
		members, _ := membersOf(files)
		members[1].CanFollow = true
		if got := Agree(members[:1], nil).Next(Agree(members, nil), 1).Member(1).Followed; !maps.Equal(got, want) {
			t.Errorf("%s: %v", files, got)
		}
	}
}

// TestLevel5KeepsItsRules compares drawn histories with a model of 0.4.0, in which each node's value is the longer of its
// own and the inherited one, and a loss that would shorten the longest leaves that to all.
func TestLevel5KeepsItsRules(t *testing.T) {
	const name, week = "log.retention.ms", 604800000
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 5))
		own, inherited := map[int32]int{1: 5, 2: 5, 3: week}, map[int32]int{}
		inForce := func() (longest int) {
			for id := range own {
				longest = max(longest, own[id], inherited[id])
			}
			return longest
		}
		h := newHistory(name, "5|5|", false)
		for next := int32(4); next < 24; next++ {
			id, before := h.members[random.IntN(len(h.members))].ID, inForce()
			text := []string{"", "1", "5", "999999999"}[random.IntN(4)]
			value, _ := strconv.Atoi(cmp.Or(text, fmt.Sprint(week)))
			verb := []string{"join", "file", "remove", "die", "confirm"}[random.IntN(5)]
			switch {
			case verb == "join":
				id, own[next] = next, value
			case verb == "file" && own[id] != value:
				own[id], inherited[id] = value, 0
			case verb == "confirm":
				clear(inherited)
			case verb == "remove" && len(own) == 1:
				continue
			case verb == "remove":
				delete(own, id)
				if inForce() < before {
					for heir := range own {
						inherited[heir] = before
					}
				}
			}
			h.step(fmt.Sprint(verb, " ", id, " ", text))
			for _, m := range h.members {
				stored := cmp.Or(m.Inherited[name], "0")
				if h.Value(name) != fmt.Sprint(inForce()) || stored != fmt.Sprint(inherited[m.ID]) || len(m.Followed) > 0 {
					t.Fatalf("seed %d: after %s %d it is %s with %+v, expected %d with %v", seed, verb, id, h, m, inForce(), inherited)
				}
			}
		}
	}
}

// 0.4.0 checks the registered form, in milliseconds, as if it were minutes.
func TestInheritedIsReadableAtLevel5(t *testing.T) {
	for level6, want := range map[bool]string{false: "35791", true: "43200"} {
		h := newHistory(keyOffsetsRetention, "43200|", level6)
		h.step("remove 1")
		err := CheckShared(ToRegistered(h.Member(2).Inherited))
		if h.Value(h.name) != want || (err != nil && !level6) {
			t.Errorf("level 6 %v: it is %s; %v", level6, h, err)
		}
	}
}

func TestInheritedValueNeverShortens(t *testing.T) {
	h := newHistory("log.retention.ms", "||", true)
	h.step("legacy 0 1")
	if h.String() != "604800000" {
		t.Errorf("it is %s", h)
	}
}

// The dead controller's choice is what makes the other controller's default count.
func TestDeadMembersChangeNoValue(t *testing.T) {
	members, _ := membersOf("controller log.retention.hours=1|controller|log.retention.hours=1|log.retention.hours=1")
	members[0].Dead = true
	if got := Agree(members, nil).Value("log.retention.ms"); got != "604800000" {
		t.Errorf("it is %s", got)
	}
}

func TestUnknownMemberInherits(t *testing.T) {
	const name = "log.retention.ms"
	members, _ := membersOf("log.retention.hours=-1||")
	members[2].Static = nil
	a := Agree(members, nil).Next(Agree(members[1:], nil))
	if got := a.Member(2).Inherited[name]; got != "-1" {
		t.Errorf("it has inherited %q", got)
	}
	for _, ended := range []*Agreement{a.Released(name), a.Reconfigured(map[string]map[string]string{"": {name: "5"}})} {
		if got := ended.Member(2).Inherited; len(got) > 0 {
			t.Errorf("it still has %v", got)
		}
	}
}
