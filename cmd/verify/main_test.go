package main

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// cancelAt cancels a run when it prints a text.
type cancelAt struct {
	strings.Builder
	text   string
	cancel func()
}

func (c *cancelAt) Write(p []byte) (int, error) {
	if c.text != "" && strings.Contains(string(p), c.text) {
		c.cancel()
	}
	return c.Builder.Write(p)
}

func TestVerdicts(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	shell := func(script string) string {
		t.Helper()
		lines, err := output(script)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(lines, " ")
	}
	shell(`git init -q && echo .cache >.gitignore && git add . && git -c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -qm a`)
	logged := func(name, script string) job {
		return job{name: name, alone: true, script: "echo " + name + " >>.cache/ran; " + script}
	}
	p := part{name: "p", subject: subject{parts: 1, list: scripts(logged("a", ""), logged("b", "test -e fixed; test ! -e edit || touch edited"), logged("c", ""))}}
	for _, step := range []struct {
		before, stopAt string
		status, again  bool
		ran, want      string
		passes         bool
	}{
		{status: true, want: "not run"},
		{stopAt: "ok    a", ran: "a", want: "stopped after 1 of 3 jobs"},
		{ran: "b c", want: "s +FAILED b"},
		{want: "FAILED b"},
		{before: "touch fixed", status: true, want: "stale, FAILED b"},
		{ran: "a b c", want: `\+ .*s +passed`, passes: true},
		{want: "s +passed", passes: true},
		{again: true, ran: "a b c", want: "s +passed", passes: true},
		{before: "touch edit", status: true, want: "stale, passed"},
		{ran: "a b", want: "stopped after 1 of 3 jobs"},
	} {
		shell("mkdir -p .cache; : >.cache/ran; " + step.before)
		ctx, cancel := context.WithCancel(t.Context())
		out := &cancelAt{text: step.stopAt, cancel: cancel}
		err := verify(ctx, out, []part{p}, step.status, step.again)
		cancel()
		ran := shell("cat .cache/ran")
		if ran != step.ran || step.passes != (err == nil) || !regexp.MustCompile(step.want).MatchString(out.String()) {
			t.Fatalf("%+v: ran %q, error %v, output:%s", step, ran, err, out)
		}
	}
}

// TestEachTestRunsOnce applies each job's -test.run or -test.skip to the tests in the source.
func TestEachTestRunsOnce(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir("../..")
	selection := regexp.MustCompile(`^cd (\S+);.* -test\.(run|skip) '(.*)'`)
	selects := map[string][]func(string) bool{} // by directory
	for _, p := range allParts() {
		if p.subject.list != nil {
			continue
		}
		jobs, err := p.jobs()
		if err != nil {
			t.Fatal(p.name, err)
		}
		for _, j := range jobs {
			m := selection.FindStringSubmatch(j.script)
			pattern := regexp.MustCompile(m[3])
			selects[m[1]] = append(selects[m[1]], func(test string) bool { return pattern.MatchString(test) == (m[2] == "run") })
			if strings.HasSuffix(j.name, ".TestBulkCatchUp") && !j.alone {
				t.Errorf("%s runs beside other tests", j.name)
			}
		}
	}
	lines, err := output(`git grep -oE '^func Test\w+' -- '*_test.go' ':!testdata'`)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		file, test, _ := strings.Cut(line, ":func ")
		runs := 0
		for _, selected := range selects[file[:strings.LastIndexByte(file, os.PathSeparator)]] {
			if selected(test) {
				runs++
			}
		}
		if runs != 1 {
			t.Errorf("%s is run by %d jobs", line, runs)
		}
	}
}
