package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"chronik/actors/node/health/remedy"
)

func TestAdviceInFreeText(t *testing.T) {
	for expression, refused := range map[string]bool{
		"\"run `chronik-server topic trim x --all`\"":       true,
		"\"run `chronik-server cluster \" + \"new-thing`\"": true,
		"\"`link resume` tries again\"":                     true,
		"\"run `cluster secure`\"":                          true,
		`r.Suggest("cluster remove-node %d", 1)`:            true,
		"\"the CA of `cluster secure`\"":                    false,
		"\"see `chronik-server cluster status`\"":           false,
		"Command{Details: \"Undo it with `link resume`.\"}": false,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "x.go"), []byte("// Package x.\npackage x\nvar s = "+expression), 0o644); err != nil {
			t.Fatal(err)
		}
		if bad, err := Check(dir); err != nil || (len(bad) > 0) != refused {
			t.Errorf("%s: %v, %v", expression, bad, err)
		}
	}
}

// readAll joins the files that match patterns below the repository's root.
func readAll(t *testing.T, patterns ...string) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join("..", "..", "..", pattern))
		if err != nil || len(names) == 0 {
			t.Fatalf("no files match %s: %v", pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			all.Write(text)
		}
	}
	return all.String()
}

// runbooks are the pages, or their sections, that say what to do about a fault.
var runbooks = []struct{ page, section string }{
	{"recovery.md", ""},
	{"troubleshooting.md", ""},
	{"operations.md", "From one node to three, and back"},
	{"operations.md", "Replacing a disk"},
	{"operations.md", "A full disk"},
	{"operations-reference.md", "Nodes"},
	{"operations-reference.md", "Loss"},
	{"operations-reference.md", "Restore points"},
	{"autopilot.md", "Dead nodes"},
	{"object-store.md", "Copies of a cluster"},
	{"upgrades.md", ""},
	{"disaster-recovery.md", "When it fails"},
	{"disaster-recovery.md", "Copying the files"},
	{"link-reference.md", "Stopped partitions"},
	{"cluster-links.md", "A lost primary"},
}

func TestRunbooksUseTheRemedies(t *testing.T) {
	hidden := regexp.MustCompile(`(?s)<!--.*?-->`)
	for _, book := range runbooks {
		text := hidden.ReplaceAllString(readAll(t, "cmd/chronik-server/docs/*/"+book.page), "")
		if book.section != "" {
			_, rest, found := strings.Cut(text, "## "+book.section+"\n")
			if !found {
				t.Errorf("%s has no section %q", book.page, book.section)
			}
			text, _, _ = strings.Cut(rest, "\n## ")
		}
		for _, command := range changingCommands(text) {
			if !slices.ContainsFunc(remedy.Table(), func(e remedy.Entry) bool { return spells(e.Row(), command) }) {
				t.Errorf("%s advises %q, which is no row of actors/node/health/remedy", book.page, command)
			}
		}
	}
}

// spells reports whether a command has a row's subcommand, and no option that the row lacks.
func spells(row remedy.Row, command string) bool {
	path, _, _ := strings.Cut(row.Command, " {")
	path, _, _ = strings.Cut(path, " -")
	known := append(strings.Fields(row.Command), "--dry-run", "--yes", "--bootstrap-server")
	foreign := slices.ContainsFunc(strings.Fields(command), func(word string) bool {
		return strings.HasPrefix(word, "--") && !slices.Contains(known, word)
	})
	return path != "" && strings.HasPrefix(command+" ", path+" ") && !foreign
}

// followedElsewhere quotes the tests that take a row's step without naming the row.
var followedElsewhere = map[remedy.Entry]struct{ file, quote string }{
	remedy.AbortHanging:     {"cmd/internal/e2e/operator/cli_doctor_test.go", `c.Run(remedy + " --yes")`},
	remedy.AbortTransaction: {"cmd/internal/e2e/operator/cli_groups_test.go", `c.Run("transaction abort first --yes")`},
	remedy.Secure:           {"cmd/internal/e2e/operator/cli_doctor_test.go", `"cluster secure "+options`},
	remedy.FinishSecuring:   {"cmd/internal/e2e/operator/cli_doctor_test.go", `"--finish --force"`},
	remedy.TrimAll:          {"cmd/internal/e2e/durability/full_disk_remedy_test.go", `t.Run("trim"`},
	remedy.DeleteTopic:      {"cmd/internal/e2e/durability/full_disk_remedy_test.go", `t.Run("delete"`},
	remedy.Upgrade:          {"cmd/internal/e2e/release/release_bucket_test.go", `s.run("cluster upgrade")`},
	remedy.PreviewRecover:   {"cmd/internal/e2e/replication/recover_test.go", `"recover", survivor.Dir)`},
	remedy.Recover:          {"cmd/internal/e2e/replication/recover_test.go", `"recover", survivor.Dir, "--accept-data-loss")`},
	remedy.TakeOverStore:    {"cmd/internal/e2e/objectstore/fence_test.go", `c.Run("cluster take-over-store --yes")`},
	remedy.DetachStore:      {"cmd/internal/e2e/objectstore/fence_test.go", `c.Run("cluster detach-store --yes")`},
	remedy.CreateUser:       {"cmd/internal/e2e/objectstore/restore_lost_key_test.go", "user create app --password-file"},
	remedy.SetTopicConfig:   {"cmd/internal/e2e/operator/cli_test.go", `"topic alter orders --config retention.ms=1d`},
	remedy.RestoreTopic:     {"cmd/internal/e2e/objectstore/restore_test.go", `c.Run("backup restore-topic orders --as earlier`},
	remedy.AcceptGaps:       {"actors/link/mirror/simtest/mirror_test.go", `AcceptGaps: new("t")`},
	remedy.CancelPromotion:  {"actors/link/simtest/promotion_test.go", "LinkPromoteRequest{Cancel: true}"},
}

func TestEveryRemedyIsFollowed(t *testing.T) {
	// Only these tests have a cluster on which to follow one.
	tests := readAll(t, "cmd/internal/e2e/*/*_test.go", "cmd/chronik-server/*_test.go", "actors/actortest/*.go",
		"actors/objectstore/table/simtest/*.go")
	tests = regexp.MustCompile(`(?m)(// |notAdvised\().*$`).ReplaceAllString(tests, "")
	named := regexp.MustCompile(`remedy\.\w+`).FindAllString(tests, -1)
	declared := regexp.MustCompile(`(\w+) += (?:Safe|Lossy)\{\s*Name: +"(.*?)"`).
		FindAllStringSubmatch(readAll(t, "actors/node/health/remedy/*.go"), -1)
	table := remedy.Table()
	if len(declared) != len(table) {
		t.Errorf("%d rows are declared, and the table has %d", len(declared), len(table))
	}
	for _, d := range declared {
		i := slices.IndexFunc(table, func(e remedy.Entry) bool { return e.Row().Name == d[2] })
		if i < 0 {
			t.Errorf("remedy.%s is not in the table", d[1])
			continue
		}
		switch by, ok := followedElsewhere[table[i]]; {
		case ok && !strings.Contains(readAll(t, by.file), by.quote):
			t.Errorf("%s no longer follows remedy.%s", by.file, d[1])
		case !ok && !slices.Contains(named, "remedy."+d[1]):
			t.Errorf("no test follows remedy.%s; add a case to cmd/internal/e2e/remedies", d[1])
		}
	}
}
