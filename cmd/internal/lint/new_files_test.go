package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestNewFiles checks which files .ci/new-files gives to golangci-lint.
func TestNewFiles(t *testing.T) {
	suite.Require(t, suite.Integration)
	script, err := filepath.Abs("../../../.ci/new-files")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-ec", `
		write() { seq -f "$2 line %03g" "$3" $(($3 + 99)) >"$1.go"; }
		commit() { git add -A; git -c user.name=t -c user.email=t@example.com commit -qm step; }
		git init -q -b main
		mkdir sub
		for f in stays moved qualified replaced copied staged; do write $f $f 1; done
		commit; git tag release

		git mv moved.go once.go
		rm qualified.go; write sub/qualified qualified 65
		rm replaced.go; write similar replaced 65
		cp copied.go copy.go
		cp stays.go twin.go
		write added added 1
		commit
		write once rewritten 1
		write moved unrelated 1
		rm copied.go
		commit
		git mv once.go twice.go
		git mv added.go sub/added.go
		commit
		git mv staged.go sub/staged.go
		write uncommitted uncommitted 1; git add -A
		"$0" release`, script)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	want := []string{"moved.go", "similar.go", "sub/added.go", "twin.go", "uncommitted.go"}
	if err != nil || !slices.Equal(strings.Fields(string(out)), want) {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}
