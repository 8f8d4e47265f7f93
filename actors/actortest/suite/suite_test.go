package suite

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for value, want := range map[string][]Name{
		"":                      {Quick},
		"all":                   {Quick, Integration, Extended, Benchmark},
		"integration":           {Integration},
		"integration, extended": {Integration, Extended},
	} {
		if got, err := parse(value); err != nil || !slices.Equal(got, want) {
			t.Errorf("parse(%q) = %v, %v; want %v", value, got, err, want)
		}
	}
	for _, value := range []string{"integraton", "quick,", "1"} {
		if got, err := parse(value); err == nil {
			t.Errorf("parse(%q) = %v; want an error", value, got)
		}
	}
}

func TestRequireSkipsOtherSuites(t *testing.T) {
	t.Setenv(Variable, "integration")
	var ran []Name
	for _, name := range all {
		t.Run(string(name), func(t *testing.T) {
			Require(t, name)
			ran = append(ran, name)
		})
	}
	if !slices.Equal(ran, []Name{Integration}) {
		t.Errorf("suites that ran: %v; want only integration", ran)
	}
}

func TestPanicFailsOnlyItsSeed(t *testing.T) {
	if os.Getenv("CHRONIK_SEED") == "41" {
		Seeds(t, 2, 2, func(_ *testing.T, seed uint64) { _ = []int{}[:42-seed] })
		return
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run", t.Name())
	cmd.Env = append(os.Environ(), "CHRONIK_SEED=41", "CHRONIK_COUNT=")
	out, err := cmd.Output()
	for _, want := range []string{"FAIL: " + t.Name() + "/41", "repeat with CHRONIK_SEED=41 ", "PASS: " + t.Name() + "/42"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Fatalf("want a failure with %q; got %v:\n%s", want, err, out)
		}
	}
}
