package main

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// testPackage is a package with tests.
type testPackage struct {
	dir       string
	functions []testFunction
}

// testFunction is a test or a fuzzer.
type testFunction struct{ name, body string }

// calls reports whether the function itself, not a helper, uses something of package suite.
func (f testFunction) calls(text string) bool { return strings.Contains(f.body, "suite."+text) }

var declaration = regexp.MustCompile(`(?ms)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\) \{(?:[^\n]*\}$|.*?^\})`)

// testPackages reads the tests of the packages whose directories match.
func testPackages(match func(dir string) bool) ([]testPackage, error) {
	lines, err := output(`go list -tags e2e -f '{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}' ./...`)
	if err != nil {
		return nil, err
	}
	var packages []testPackage
	for _, line := range lines {
		fields := strings.Fields(line)
		p := testPackage{dir: strings.TrimPrefix(fields[0], "chronik/")}
		if len(fields) == 1 || !match(p.dir) {
			continue
		}
		for _, file := range fields[1:] {
			source, err := os.ReadFile(path.Join(p.dir, file))
			if err != nil {
				return nil, err
			}
			for _, m := range declaration.FindAllStringSubmatch(string(source), -1) {
				p.functions = append(p.functions, testFunction{m[1], m[0]})
			}
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func (p testPackage) name() string { return strings.ReplaceAll(p.dir, "/", "-") }

// testJobs returns a job for each slow test, and one for all other tests of a package. The jobs that are likely to take
// longest come first, which spreads them over the parts.
func testJobs(match func(dir string) bool, compile, flags string) ([]job, error) {
	packages, err := testPackages(match)
	var simulations, alone, extended, rest, integration []job
	for _, p := range packages {
		program := `"$BUILT/` + p.name() + `"`
		build := &job{name: "build-" + p.name(), script: fmt.Sprintf("%s -tags e2e -o %s ./%s", compile, program, p.dir)}
		run := fmt.Sprintf("cd %s; CHRONIK_SUITE=quick,integration,extended %s -test.v -test.timeout 1h", p.dir, program)
		var separate []string
		for _, f := range p.functions {
			j := job{name: p.name() + "." + f.name, script: run + " -test.run '^" + f.name + "$' -test.parallel 1 " + flags, build: build}
			switch {
			case f.calls("Alone("):
				j.alone = true
				alone = append(alone, j)
			case f.calls("Seeds("):
				simulations = append(simulations, j)
			case f.calls("Extended)"):
				extended = append(extended, j)
			case f.calls("Integration)"):
				integration = append(integration, j)
			default:
				continue
			}
			separate = append(separate, f.name)
		}
		skip := cmp.Or(strings.Join(separate, "|"), "none")
		rest = append(rest, job{name: p.name(), script: run + " -test.skip '^(" + skip + ")$' " + flags, build: build})
	}
	return slices.Concat(simulations, alone, extended, rest, integration), err
}

// functionJobs has a job for each test or fuzzer that pick accepts.
func functionJobs(pick func(dir string, f testFunction) (job, bool)) func() ([]job, error) {
	return func() (jobs []job, err error) {
		packages, err := testPackages(func(string) bool { return true })
		for _, p := range packages {
			for _, f := range p.functions {
				if j, ok := pick(p.dir, f); ok {
					j.name = p.name() + "." + f.name
					jobs = append(jobs, j)
				}
			}
		}
		return jobs, err
	}
}
