package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestInterrupted checks that no more bugs are planted after Ctrl-C.
func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := run(ctx, mutants, 2); err == nil || !strings.Contains(err.Error(), "interrupted after 0 of") {
		t.Error(err)
	}
}

// TestMutantsFit checks that the source text of every planted bug exists exactly once.
func TestMutantsFit(t *testing.T) {
	for _, m := range slices.Concat(mutants, gate) {
		src, err := os.ReadFile(filepath.Join("..", "..", m.file))
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(src), m.old); n != 1 {
			t.Errorf("%s (%s): %s holds it %d times", m.promise, m.what, m.file, n)
		}
	}
}

// TestKillersExist checks that each go test of a planted bug selects a test, since tests move between packages.
func TestKillersExist(t *testing.T) {
	var commands []string
	for _, m := range mutants {
		commands = append(commands, m.kill...)
	}
	slices.Sort(commands)
	tests := map[string][]string{} // by directory
	for _, command := range slices.Compact(commands) {
		args, pattern := strings.Fields(command), ""
		var names []string
		for i, arg := range args {
			if arg == "-run" {
				pattern, _, _ = strings.Cut(args[i+1], "/")
			} else if strings.HasPrefix(arg, "./") {
				if tests[arg] == nil {
					tests[arg] = testsIn(t, arg)
				}
				names = append(names, tests[arg]...)
			}
		}
		for alternative := range strings.SplitSeq(pattern, "|") {
			if !slices.ContainsFunc(names, regexp.MustCompile(alternative).MatchString) {
				t.Errorf("go test %s: %q selects no test", command, alternative)
			}
		}
	}
}

// testsIn looks one level below a directory for a pattern that ends in "/...".
func testsIn(t *testing.T, pattern string) (names []string) {
	dir, below := strings.CutSuffix(pattern, "/...")
	if below {
		names = testsIn(t, dir+"/*")
	}
	declared := regexp.MustCompile(`\nfunc (Test\w+)`)
	files, _ := filepath.Glob(filepath.Join("..", "..", dir, "*_test.go"))
	for _, file := range files {
		src, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range declared.FindAllSubmatch(src, -1) {
			names = append(names, string(m[1]))
		}
	}
	return names
}
