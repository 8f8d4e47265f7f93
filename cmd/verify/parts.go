package main

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// subject is a list of jobs, which are dealt out to a number of parts.
type subject struct {
	name     string
	parts    int
	packages string                // a pattern; the tests of a directory belong to the first subject that matches it
	flags    string                // for the tests of those packages
	list     func() ([]job, error) // the jobs of a subject without packages
}

const (
	e2eTest = "go test -tags e2e -count=1 -timeout 1h -p 1 "
	race    = "-race -gcflags='all=-l -dwarf=false'" // as in .ci/run
)

// toolchains are the two newest releases of Go. One is in use, and the part "go" checks the other.
var toolchains = []string{"go1.26.8", "go1.27.5"}

var subjects = []subject{
	{name: "simulation", parts: 4, packages: "^actors/actortest$"},
	{name: "clients", parts: 2, packages: "/e2e/clients$"},
	{name: "durability", parts: 1, packages: "/e2e/durability$"},
	{name: "remedies", parts: 1, packages: "/e2e/remedies$", flags: "-test.parallel 3"}, // one test, whose cases mostly wait
	{name: "replication", parts: 7, packages: "/e2e/replication$"},                      // no two tests of memory under faults share a part
	{name: "links", parts: 1, packages: "/e2e/links$"},
	{name: "tables", parts: 2, packages: "/e2e/(tables|objectstore)$"},
	{name: "release", parts: 2, packages: "/e2e/release$"},
	{name: "operator", parts: 2, packages: "/e2e($|/)"},
	{name: "packages", parts: 2, packages: "."},
	{name: "race", parts: 3, list: func() ([]job, error) {
		// Simulations have one goroutine, and the part "race-servers" covers real processes.
		without := regexp.MustCompile("/e2e($|/)|/actortest$|/simtest$")
		return testJobs(func(dir string) bool { return !without.MatchString(dir) }, "CGO_ENABLED=1 go test -c "+race, "-test.short")
	}},
	{name: "race-servers", parts: 1, list: scripts(job{name: "race-servers", alone: true, script: `
		CGO_ENABLED=1 go build ` + race + ` -o "$BUILT/server" ./cmd/chronik-server
		CHRONIK_BINARY=$BUILT/server CHRONIK_SUITE=quick,integration,extended ` + e2eTest + `-short -parallel 1 ./cmd/internal/e2e/... -skip OlderReleases \
			-run 'TestKillNine|TestFranzGo|TestRolling|TestTopicConfigs|TestHostile|TestDeletedTopic|TestReassign$|TestWiped|TestJoin'`})},
	{name: "platforms", parts: 1, list: scripts(
		job{name: "darwin", script: "GOOS=darwin GOARCH=arm64 go vet -tags e2e ./..."},
		job{name: "arm64", script: "GOOS=linux GOARCH=arm64 go build ./..."},
		job{name: "failpoints", script: "go test -tags failpoints ./actors/netio"},
		job{name: "portable", script: `
			CHRONIK_SUITE=quick,integration go test -tags e2e,portable -timeout 1h ./wal/... ./actors/walwriter ./actors/segmentio
			go build -tags portable -o "$BUILT/server" ./cmd/chronik-server
			CHRONIK_BINARY=$BUILT/server CHRONIK_SUITE=quick,integration ` + e2eTest + `-run 'KillNine$' ./cmd/internal/e2e/durability`})},
	{name: "go", parts: 1, list: scripts(
		// The README's commands, with Go's default flags.
		job{name: "readme", alone: true, script: otherGo() + `GOBIN=$BUILT go install ./cmd/chronik-server; go test ./...`},
		job{name: "whole-nodes", alone: true, script: otherGo() + `go test -tags e2e $(go list -tags e2e ./... | grep -v /e2e)`},
		job{name: "released-json", alone: true, script: otherGo() + `go build -o "$BUILT/server" ./cmd/chronik-server
			. .ci/env
			GOTOOLCHAIN=local CHRONIK_BINARY=$BUILT/server CHRONIK_SUITE=quick,integration ` + e2eTest + `./cmd/internal/e2e/release \
				-run 'TestReleased|TestRelease[A-Z]|TestRollingUpgrade$'`})},
	{name: "fuzz", parts: 2, list: functionJobs(func(dir string, f testFunction) (job, bool) {
		return job{script: ".ci/fuzz ./" + dir + " " + f.name}, strings.HasPrefix(f.name, "Fuzz")
	})},
	{name: "gate", parts: 2, list: func() ([]job, error) { return mutantJobs("-gate", "") }},
	{name: "mutants", parts: 4, list: func() ([]job, error) {
		// Each release has a directory that is named after its commit.
		releases, err := output(`git rev-list --no-walk=sorted $(ls testdata/formats | grep -xE '[0-9a-f]{7,}')`)
		if err != nil {
			return nil, fmt.Errorf("this part needs the whole git history; run git fetch --unshallow: %w", err)
		}
		now, err := currentCode() // the same files must give the same jobs
		if err != nil {
			return nil, err
		}
		return mutantJobs("", "-since "+releases[0]+" -draw 30 -by "+now.Tree)
	}},
	// One short round shows that a benchmark works, and writes nothing.
	{name: "bench", parts: 2, list: functionJobs(func(dir string, f testFunction) (job, bool) {
		return job{alone: true, script: "CHRONIK_BENCH_ROWS=all CHRONIK_BENCH_ROUNDS=1 CHRONIK_BENCH_SECONDS=1 CHRONIK_BENCH_MB=200 " +
			"CHRONIK_SUITE=benchmark " + e2eTest + "-short -v -run '^" + f.name + "$' ./" + dir}, f.calls("Benchmark)")
	})},
	{name: "vulnerabilities", parts: 1, list: scripts(job{name: "govulncheck", script: "go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./..."})},
}

func scripts(jobs ...job) func() ([]job, error) {
	return func() ([]job, error) { return jobs, nil }
}

// otherGo returns the start of a script that uses the supported toolchain that did not build this program.
func otherGo() string {
	other := toolchains[1]
	if strings.HasPrefix(runtime.Version(), other[:len("go1.NN")]) {
		other = toolchains[0]
	}
	return "unset GOFLAGS CGO_ENABLED; export GOTOOLCHAIN=" + other + "\n"
}

// mutantJobs has a job for each bug that the flags in choice select from a table of cmd/mutants.
func mutantJobs(table, choice string) (jobs []job, err error) {
	command := "go run ./cmd/mutants " + table
	lines, err := output(command + " -list " + choice)
	for _, line := range lines {
		row, promise, _ := strings.Cut(line, " ")
		jobs = append(jobs, job{name: promise + "-row-" + row, script: command + " -row " + row})
	}
	return jobs, err
}

type part struct {
	name    string
	subject subject
	index   int
}

func allParts() (parts []part) {
	for _, s := range subjects {
		for i := range s.parts {
			name := s.name
			if s.parts > 1 {
				name += fmt.Sprint("-", i+1)
			}
			parts = append(parts, part{name, s, i})
		}
	}
	return parts
}

func (s subject) jobs() ([]job, error) {
	if s.list != nil {
		return s.list()
	}
	return testJobs(func(dir string) bool {
		first := slices.IndexFunc(subjects, func(o subject) bool { return o.list == nil && regexp.MustCompile(o.packages).MatchString(dir) })
		return subjects[first].name == s.name
	}, "go test -c", s.flags)
}

func (p part) jobs() (jobs []job, err error) {
	all, err := p.subject.jobs()
	for i := p.index; i < len(all); i += p.subject.parts {
		jobs = append(jobs, all[i])
	}
	if err == nil && len(jobs) == 0 {
		err = errors.New("no jobs found")
	}
	return jobs, err
}
