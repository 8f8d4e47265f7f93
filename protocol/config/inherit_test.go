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
	name string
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
func newHistory(name, values string) *history {
	h := &history{name: name}
	var members []Member
	for i, value := range strings.Split(values, "|") {
		members = append(members, Member{ID: int32(i + 1), Static: h.file(value)})
	}
	h.Agreement = Agree(members, nil)
	return h
}

// step applies "VERB ID VALUE". The id of all nodes is 0.
func (h *history) step(text string) {
	words := append(strings.Fields(text), "", "")
	number, _ := strconv.Atoi(words[1])
	id, value := int32(number), words[2]
	members, i := slices.Clone(h.members), h.index(id)
	var joined []int32
	switch words[0] {
	case "join":
		members = append(slices.DeleteFunc(members, func(m Member) bool { return m.ID == id }), Member{ID: id, Static: h.file(value)})
		slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
		joined = append(joined, id)
	case "file":
		if members[i].Static[h.name] != value {
			members[i].Static, members[i].Inherited = h.file(value), nil
		}
	case "remove":
		members = slices.Delete(members, i, i+1)
	case "die", "return":
		members[i].Dead = words[0] == "die"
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
		"a joiner lifts nothing":      {bytes, "4|4|4", "join 4 = 4; remove 4 = 4"},
		"a joiner deletes nothing":    {ms, "-1|-1|-1", "join 4 = -1; join 5 1 = -1!; remove 5 = -1"},
		"joiners outnumber":           {bytes, "4", "join 2 = 4; join 3 = 4; remove 2 = 4; remove 3 = 4"},
		"segments stay small":         {"log.segment.bytes", "2000000|2000000", "join 3 = 2000000"},
		"a replaced disk":             {bytes, "4|4|4", "join 3 = 4; remove 3 = 4"},
		"a follower follows":          {bytes, "4|4", "join 3; file 1 2 = 4!; file 2 2 = 2; file 1 8 = 8!; file 1 2 = 2"},
		"rolling removal of a limit":  {bytes, "4|4", "join 3; file 1 = -1!; file 2 = -1; file 1 4 = -1!; file 2 4 = -1!"},
		"a file is missing for once":  {bytes, "4|4", "join 3; file 1 = -1!; file 1 4 = 4"},
		"rolling removal of -1":       {ms, "-1|-1", "join 3; file 1 = -1!; file 2 = " + week},
		"rolling addition":            {ms, "||", "join 4; file 1 1; file 2 1; file 3 1 = " + week + "!; file 4 1 = 1"},
		"one file shortens nothing":   {ms, "-1", "join 2; join 3; file 1 1 = -1!; confirm = " + week + "!"},
		"confirm lifts nothing":       {bytes, "4", "join 2; file 1 2 = 4!; confirm = 2"},
		"the choosers leave":          {bytes, "4|4", "join 3; join 4; remove 1 = 4; remove 2 = 4!; file 3 4 = 4"},
		"heirs outvote a joiner":      {ms, "-1|-1", "join 3; remove 1; remove 2 = -1!; join 4 1; join 5 1 = -1!; confirm = 1"},
		"a choice outlasts its node":  {bytes, "4|4|-1", "join 4; remove 3 = -1!; confirm = 4"},
		"a choice outlasts a default": {bytes, "4|4||-1", "remove 4 = -1!; remove 3 = -1!; confirm = 4"},
		"a default does not":          {bytes, "4|4|4|", "remove 4 = 4"},
		"unless one file would rule":  {ms, "1|", "remove 2 = " + week + "!; confirm = 1"},
		"a short choice is not taken": {ms, "1|1||5", "remove 4 = " + week + "!"},
		"the state of 0.4.0":          {bytes, "4|4|4", "legacy 0 -1 = -1!; file 1 4 = -1!; join 4 = -1!; confirm = 4"},
		"keeping what is inherited":   {bytes, "4|4", "legacy 0 -1; join 3; file 1 -1 = -1!; file 2 -1 = -1"},
		"a dynamic default":           {bytes, "4|4", "join 3; dynamic 0 2 = 2; join 4; dynamic 0 = 4"},
		"a dynamic value of one node": {bytes, "4", "join 2; dynamic 1 8 = 8; dynamic 1 = 4"},
		"dead nodes follow":           {ms, "9|9", "join 3 9; join 4 9; die 1; die 2; file 3 5 = 9!; file 4 5 = 5; remove 1 = 5"},
		"a dead node returns":         {ms, "9|9|9", "die 1; file 2 5; file 3 5 = 5; return 1 = 9!"},
		"a dead default":              {bytes, "|4|4", "die 1 = 4; remove 1 = 4"},
		"dead defaults follow":        {ms, "||", "die 1; file 2 -1; file 3 -1 = -1; file 2 1; file 3 1 = 1"},
		"a dead node's choice holds":  {ms, "9|5|5", "die 1 = 9!; confirm = 5; remove 1 = 5"},
		"a setting without a default": {"autopilot.mode", "off|off", "join 3 = off; file 1; file 2 = "},
	} {
		h := newHistory(c.name, c.founders)
		for step := range strings.SplitSeq(c.steps, "; ") {
			step, want, checked := strings.Cut(step, " = ")
			h.step(step)
			if checked && h.String() != want {
				t.Errorf("%s: after %q it is %s, expected %s: %+v", what, step, h, want, h.Differences)
			}
		}
	}
}

// TestChangesOfMembersChooseNothing draws histories. No change of the members may shorten a retention below what was
// chosen, a node without the setting changes nothing, and equal files with a confirmation always give their value.
func TestChangesOfMembersChooseNothing(t *testing.T) {
	for seed := range uint64(150) {
		random := rand.New(rand.NewPCG(seed, 0))
		value := func() string { return []string{"", "", "-1", "1", "5", "999999999"}[random.IntN(6)] }
		name := []string{"log.retention.ms", "log.retention.bytes"}[seed%2]
		h, r := newHistory(name, value()+"|"+value()+"|"+value()), find(brokerRows, name)
		var steps []string
		for next := 4; len(steps) < 20; next++ {
			m, before, chosen := h.members[random.IntN(len(h.members))], h.Value(name), h.chosenValue(r)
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
			if !strings.HasPrefix(step, "file") && r.keepsMore(before, after) && r.keepsMore(chosen, after) {
				t.Fatalf("seed %d: the choice %s became %s by %q", seed, chosen, after, steps)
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
	} {
		members, _ := membersOf(files)
		if got := Agree(members, nil).Next(Agree(members[1:], nil)).Inherited(1, nil); !maps.Equal(got, want) {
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
		if got := Agree(members[:1], nil).Next(Agree(members, nil), 1).Inherited(1, nil); !maps.Equal(got, want) {
			t.Errorf("%s: %v", files, got)
		}
	}
}
