package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"chronik/protocol/config"
)

var recordNames = flag.String("record-names", "", "write this program's public names to a file, for a release")

// TestReleasedNames fails when a command, flag, variable, setting, metric, alert or JSON key of a release is gone.
func TestReleasedNames(t *testing.T) {
	app := newApp()
	names := slices.Concat(namesBelow("chronik-server", app.Flags, app.Commands), declaredNames(t))
	for _, o := range config.Options {
		names = append(names, "variable "+o.Env)
	}
	for _, name := range config.BrokerConfigNames() {
		names = append(names, "broker config "+name)
	}
	for _, c := range config.DescribeTopic(nil, config.Default()) {
		names = append(names, "topic config "+c.Name)
	}
	slices.Sort(names)
	if *recordNames != "" {
		if err := os.WriteFile(*recordNames, []byte(strings.Join(slices.Compact(names), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	files, _ := filepath.Glob("../../testdata/formats/*/names.txt")
	if len(files) == 0 {
		t.Fatal("no release is recorded")
	}
	for _, file := range files {
		for _, name := range matchesIn(t, file, `(.+)`, "$1") {
			if _, found := slices.BinarySearch(names, name); !found {
				t.Errorf("%s: %s is gone, but users' programs may rely on it", file, name)
			}
		}
	}
}

func namesBelow(command string, flags []cli.Flag, subcommands []*cli.Command) []string {
	names := []string{"command " + command}
	for _, f := range flags {
		described, value := f.(cli.DocGenerationFlag), ""
		if described.TakesValue() {
			value = " VALUE"
		}
		for _, name := range f.Names() {
			names = append(names, fmt.Sprintf("flag %s --%s%s", command, name, value))
		}
		for _, name := range described.GetEnvVars() {
			names = append(names, "variable "+name)
		}
	}
	for _, sub := range subcommands {
		for _, name := range sub.Names() {
			names = append(names, namesBelow(command+" "+name, sub.Flags, sub.Subcommands)...)
		}
	}
	return names
}

// jsonDirs declare the JSON that the commands and the HTTP port print.
var jsonDirs = []string{".", "../../actors/faults", "../../actors/httpserver", "../../actors/link/logdiff", "../../wal/verify"}

// declaredNames returns the names that a healthy node does not all show. The table of metrics is generated.
func declaredNames(t *testing.T) []string {
	names := slices.Concat(matchesIn(t, "docs/reference/metrics.md", "(?m)^\\| `(chronik_\\w+)", "metric $1"),
		matchesIn(t, "deploy/monitoring/alerts.yml", `alert: (\w+)`, "alert $1"))
	for _, dir := range jsonDirs {
		err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
				names = append(names, matchesIn(t, file, `json:"(\w[\w-]*)`, "JSON key $1")...)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// matchesIn expands a template for each match in a file.
func matchesIn(t *testing.T, file, pattern, template string) (out []string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	re := regexp.MustCompile(pattern)
	for _, m := range re.FindAllSubmatchIndex(text, -1) {
		out = append(out, string(re.Expand(nil, []byte(template), text, m)))
	}
	return out
}
