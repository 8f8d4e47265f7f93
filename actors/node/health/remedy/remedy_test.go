package remedy

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var updateManual = flag.Bool("update", false, "rewrite the manual's table of remedies")

func TestRendering(t *testing.T) {
	for want, step := range map[string]Remedy{
		"`chronik-server repair 'it'\\''s {DIR} $(x)'`":                   PreviewRepair.With("it's {DIR} $(x)"),
		"`chronik-server cluster set-replication-factor TOPIC 3`":         SetReplicas.With("", "3"),
		"`chronik-server cluster set-replication-factor -b x -- --all 3`": SetReplicas.With("--all", "3").WithOptions("-b", "x"),
		"`chronik-server cluster remove-node 1 2 --force` (gives up 5%)":  RemoveDeadNode.Losing("5%", "1", "2"),
		"`chronik-server topic alter t --config 'k=a b'`":                 SetTopicConfig.With("t", "k", "a b"),
		"move 'a b' out of the data directory":                            MoveSetAside.With("a b").WithOptions("-b", "x"),
	} {
		if got := Advise("%s", Advise("%s", step)); got.Text != want || len(got.Remedies) != 1 {
			t.Errorf("got %s with %d remedies, want %s", got, len(got.Remedies), want)
		}
	}
	if got := SetReplicas.With("", "3").Placeholders; !slices.Equal(got, []string{"TOPIC"}) {
		t.Errorf("placeholders %v", got)
	}
}

func TestLossMustBeStated(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a trim was rendered without its loss")
		}
	}()
	Trim.Losing("", "t", "0", "1")
}

func TestRowsAreComplete(t *testing.T) {
	destructive := []string{"--force", "--accept-data-loss", "topic trim", "topic delete", "backup delete", "abort"}
	names := map[string]bool{}
	for _, e := range Table() {
		row := e.Row()
		_, lossy := e.(Lossy)
		if names[row.Name] || row.When == "" || (row.Command == "") == (row.Action == "") || lossy != (row.GivesUp != "") {
			t.Errorf("incomplete or repeated: %+v", row)
		}
		names[row.Name] = true
		has := func(word string) bool { return strings.Contains(row.Command, word) }
		if slices.ContainsFunc(destructive, has) && !has("--dry-run") && !lossy {
			t.Errorf("%s must be Lossy", row.Name)
		}
	}
}

func TestManualListsTheRemedies(t *testing.T) {
	const page, mark = "../../../../cmd/chronik-server/docs/reference/remedies.md", "-update -->\n"
	have, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(have), mark)
	want += mark
	titles := map[Entry]string{nodeRows[0]: "Nodes", settingRows[0]: "Settings and limits", replicaRows[0]: "Replicas",
		diskRows[0]: "Disks", topicRows[0]: "Topics, tables and transactions", storeRows[0]: "Object store",
		backupRows[0]: "Restore points and deleted topics", securityRows[0]: "Security", linkRows[0]: "Cluster links"}
	for _, e := range Table() {
		if titles[e] != "" {
			want += "\n## " + titles[e] + "\n\n"
		}
		row := e.Row()
		step := strings.Replace(row.fill(nil).String(), "chronik-server ", "", 1)
		want += fmt.Sprintf("- **%s**: %s.\n  When: %s\n", row.Name, step, row.When)
		if row.GivesUp != "" {
			want += "  **Gives up** " + row.GivesUp + ".\n"
		}
	}
	if *updateManual {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != want {
		t.Error("remedies.md is out of date; run: go test ./actors/node/health/remedy -update")
	}
}
