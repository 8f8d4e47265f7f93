package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var (
	failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	timedOut   = regexp.MustCompile(`(?m)^panic: test timed out after (\S+)\s+running tests:\s+(\S+)`)
	notBuilt   = regexp.MustCompile(`(?m)^FAIL\s+(\S+) \[(build|setup) failed\]`)
	ended      = regexp.MustCompile(`(?m)^.*\b(?:BUG|FATAL): .*|^panic: .*`)
)

// errNothing reports a failed run whose output does not show that the bug was noticed.
var errNothing = errors.New("no test failed, and yet the run did")

// finder returns what noticed the planted bug in a failed run: a failed test, or otherwise the panic or the
// last message of a process that ended. If the run failed for another reason, it returns an error, since that
// proves nothing: on a slow machine, any suite may time out.
func finder(out string) (string, error) {
	if m := failedTest.FindStringSubmatch(out); m != nil {
		return m[1], nil
	}
	if m := timedOut.FindStringSubmatch(out); m != nil {
		return "", fmt.Errorf("%s was still running after %s: that says nothing of the bug", m[2], m[1])
	}
	if m := notBuilt.FindStringSubmatch(out); m != nil {
		return "", fmt.Errorf("the tests of %s do not build with the bug\n%s", m[1], out)
	}
	if last := ended.FindString(out); last != "" {
		return last, nil
	}
	return "", fmt.Errorf("%w\n%s", errNothing, out)
}

// finderOfSeeds is like finder, but for the output of the simulation, which lists the failures after a line
// with totals. If a job ended without a failed seed, its stderr must show why.
func finderOfSeeds(out, stderr string) (string, error) {
	seeds, rest, _ := strings.Cut(out, " seeds in ")
	_, list, _ := strings.Cut(rest, "\n")
	for what := range strings.Lines(list) {
		if what = strings.TrimSpace(what); what != "" && !strings.HasPrefix(what, "job failed: ") {
			return fmt.Sprintf("seed %s or so: %s", seeds, what), nil
		}
	}
	return finder(stderr)
}
