//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestEveryTestNamesItsSuite keeps a long test from running in every suite.
func TestEveryTestNamesItsSuite(t *testing.T) {
	suite.Require(t, suite.Quick)
	files, err := filepath.Glob("*/*_test.go")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\) \{\s*(.*)`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range test.FindAllStringSubmatch(string(source), -1) {
			if !strings.HasPrefix(m[2], "suite.Require(t, ") {
				t.Errorf("%s: %s must begin with suite.Require", file, m[1])
			}
		}
	}
}
