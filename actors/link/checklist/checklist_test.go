package checklist

import (
	"os"
	"slices"
	"strings"
	"testing"
	"unicode"
)

func TestOpen(t *testing.T) {
	all := List{OpenTarget.Item(), ACLs.Item(), Group.Of("a", "").On("t"), Group.Of("b:c", "").On("u"), Mirror.Of("t", "").On("t")}
	for accepted, want := range map[string]string{
		"":                      "mirror:t acls group:a group:b:c",
		"group:b:c acls":        "mirror:t group:a",
		"group":                 "mirror:t acls group:a group:b:c",
		"group:* acls mirror:*": "mirror:t",
	} {
		var got []string
		for _, item := range all.Open(strings.Fields(accepted)) {
			got = append(got, item.Name)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("accepting %q leaves %v", accepted, got)
		}
	}
	if got := all.For(func(topic string) bool { return topic == "u" }).Open(nil); len(got) != 2 {
		t.Errorf("for one topic: %+v", got)
	}
}

func TestManualListsEveryKindUnderItsNeed(t *testing.T) {
	page, err := os.ReadFile("../../../cmd/chronik-server/docs/reference/link-reference.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### The checklist\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, k := range Kinds {
		// A paragraph names the need, and the list after it has the kinds.
		_, rest, _ := strings.Cut(section, "`"+string(k.Needs)+"`")
		_, list, _ := strings.Cut(rest, "\n\n")
		list, _, _ = strings.Cut(list, "\n\n")
		name := "`" + strings.TrimSuffix(k.Name+":"+k.Subject, ":") + "`"
		if !strings.Contains(list, name) {
			t.Errorf("link-reference.md does not list %s among the items that need %q", name, k.Needs)
		}
	}
}

func TestNameOfOneItemAcceptsNoOther(t *testing.T) {
	all := List{Group.Of("*", ""), Group.Of("%2A", ""), Group.Of("a\tb", "")}
	for _, item := range all {
		if len(all.Open([]string{item.Name})) != 2 || strings.ContainsFunc(item.Name, unicode.IsControl) {
			t.Errorf("%q", item.Name)
		}
	}
}
