// Command mutants checks that the tests can fail. It plants bugs that break a promise (table.go), one at a
// time, with an overlay of go build, runs the unchanged test suites, and reports which test found each bug.
// The run fails if a bug is not found, or if the suites ended without a verdict (verdict.go), because of a
// timeout or a failed build.
//
//	go run ./cmd/mutants                     all bugs
//	go run ./cmd/mutants -only P1,P9         some
//	go run ./cmd/mutants -only "any proof"   those with these words in their description
//	go run ./cmd/mutants -draw 4 -by COMMIT  four, chosen at random with a text as seed
//	go run ./cmd/mutants -draw 4 -since REV  also those in files that have changed since a commit
//	go run ./cmd/mutants -gate               those that the simulation must find by itself; also with -draw
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"chronik/actors/actortest/suite"
)

func main() {
	only := flag.String("only", "", "promises or phrases of descriptions, separated by commas")
	draw := flag.Int("draw", 0, "how many to draw; 0: all")
	by := flag.String("by", "", "the text that decides the draw")
	alone := flag.Bool("gate", false, "the bugs that the simulation must find by itself")
	since := flag.String("since", "", "with -draw: add the bugs in files that differ from this commit")
	row := flag.Int("row", 0, "plant only the bug with this number")
	show := flag.Bool("list", false, "plant nothing; print the -row of each chosen bug")
	// One more than there are CPUs, since many tests fail by waiting for a deadline.
	jobs := flag.Int("jobs", runtime.GOMAXPROCS(0)+1, "how many bugs to try at the same time")
	flag.Parse()
	from := mutants
	if *alone {
		from = gate
	}
	list, err := choose(from, *only, *draw, *by)
	if err == nil && *since != "" {
		list, err = addChanged(list, from, *since)
	}
	switch {
	case err != nil:
	case *row < 0 || *row > len(from):
		err = fmt.Errorf("-row must be between 1 and %d", len(from))
	case *show:
		for i, m := range from {
			if slices.ContainsFunc(list, m.same) {
				fmt.Println(i+1, m.promise)
			}
		}
	default:
		if *row > 0 {
			list = from[*row-1 : *row]
		}
		// After Ctrl-C, the tests are ended and the overlays are removed.
		ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt)
		err = run(ctx, list, max(*jobs, 1))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func choose(from []mutant, only string, draw int, by string) ([]mutant, error) {
	list := from
	if only != "" {
		want := strings.Split(only, ",")
		list = nil
		for _, m := range from {
			if slices.ContainsFunc(want, func(w string) bool { return w == m.promise || strings.Contains(w, " ") && strings.Contains(m.what, w) }) {
				list = append(list, m)
			}
		}
		if len(list) == 0 {
			return nil, fmt.Errorf("no mutant of %s; there are %s", only, promises(from))
		}
	}
	if draw > 0 && draw < len(list) {
		h := fnv.New64a()
		fmt.Fprint(h, by)
		list = slices.Clone(list)
		rand.New(rand.NewPCG(h.Sum64(), 1)).Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		list = list[:draw]
	}
	return list, nil
}

func (m mutant) same(o mutant) bool { return m.file == o.file && m.old == o.old && m.new == o.new }

// addChanged adds to list the bugs of from whose files differ from a commit.
func addChanged(list, from []mutant, commit string) ([]mutant, error) {
	out, err := exec.Command("git", "diff", "--name-only", commit, "--").Output()
	if err != nil {
		return nil, fmt.Errorf("git diff %s: %w", commit, err)
	}
	changed := strings.Split(string(out), "\n")
	for _, m := range from {
		if slices.Contains(changed, m.file) && !slices.ContainsFunc(list, m.same) {
			list = append(list, m)
		}
	}
	return list, nil
}

func promises(list []mutant) string {
	var names []string
	for _, m := range list {
		names = append(names, m.promise)
	}
	return strings.Join(slices.Compact(names), ", ")
}

func run(ctx context.Context, list []mutant, jobs int) error {
	var mu sync.Mutex
	tried, survived, undecided := 0, 0, 0
	var running sync.WaitGroup
	slots := make(chan struct{}, jobs)
	for _, m := range list {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			began := time.Now()
			killer, err := try(ctx, m)
			took := time.Since(began).Round(time.Second)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case ctx.Err() != nil:
				return
			case err != nil:
				undecided++
				fmt.Printf("%-4s UNDECIDED  %s (%s, %v): %v\n", m.promise, m.what, m.file, took, err)
			case killer == "":
				survived++
				fmt.Printf("%-4s SURVIVED   %s (%s, %v)\n", m.promise, m.what, m.file, took)
			default:
				fmt.Printf("%-4s found      %s: by %s (%v)\n", m.promise, m.what, killer, took)
			}
			tried++
		})
	}
	running.Wait()
	if tried < len(list) {
		return fmt.Errorf("interrupted after %d of %d planted bugs", tried, len(list))
	}
	if survived+undecided > 0 {
		return fmt.Errorf("of %d planted bugs %d were not found, and %d runs ended without a verdict", len(list), survived, undecided)
	}
	return nil
}

// try plants a bug and returns the test that found it, or "" if none did.
func try(ctx context.Context, m mutant) (killer string, err error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	overlay, err := plant(m, dir)
	if err != nil {
		return "", err
	}
	// GOFLAGS also reaches the go build of tests that run the server. With CHRONIK_CI, a missing tool would count as
	// finding the bug.
	env := append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, "CHRONIK_BUILD_DIR="+dir,
		"CHRONIK_BINARY=", "CHRONIK_CI=", "CHRONIK_SEED=")
	build := exec.CommandContext(ctx, "go", "build", "-o", os.DevNull, "./"+filepath.Dir(m.file))
	build.Env = env
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("the planted bug does not compile: %v\n%s", err, out)
	}
	if m.kill == nil {
		return simulate(ctx, env)
	}
	var undecided error
	for _, args := range m.kill {
		count, words := "CHRONIK_COUNT=", strings.Fields(args)
		if strings.HasPrefix(args, count) {
			count, words = words[0], words[1:]
		}
		// With -short, no test fails on a measured time or a new seed, which would count as finding the bug.
		cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-tags=e2e", "-vet=off", "-failfast", "-short"}, words...)...)
		cmd.Env = append(env, count, suite.Variable+"=quick,integration,extended")
		out, err := cmd.CombinedOutput()
		if err == nil {
			continue
		}
		if killer, err = finder(string(out)); err == nil {
			return killer, nil
		}
		undecided = errors.Join(undecided, fmt.Errorf("go test %s: %w", args, err)) // another suite may still find it
	}
	return "", undecided
}

// seedsOfGate is the number of seeds in which the simulation must find a bug.
const seedsOfGate = 500

// simulate runs the simulation until a seed fails.
func simulate(ctx context.Context, env []string) (killer string, err error) {
	cmd := exec.CommandContext(ctx, "go", "run", "./cmd/chronik-sim", "--stop", "--seeds", strconv.Itoa(seedsOfGate))
	var stderr strings.Builder
	cmd.Env, cmd.Stderr = env, &stderr
	out, err := cmd.Output()
	if err == nil {
		return "", nil
	}
	return finderOfSeeds(string(out), stderr.String())
}

// plant writes the changed file into dir, and returns the overlay that makes go build use it. Only the packages that
// depend on the file are compiled again.
func plant(m mutant, dir string) (overlay string, err error) {
	file, err := filepath.Abs(m.file)
	if err != nil {
		return "", err
	}
	src, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(src), m.old); n != 1 {
		return "", fmt.Errorf("%s holds the code to change %d times", m.file, n)
	}
	changed, overlay := filepath.Join(dir, "changed"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {file: changed}})
	if err != nil {
		return "", err
	}
	return overlay, errors.Join(os.WriteFile(overlay, list, 0o644),
		os.WriteFile(changed, []byte(strings.Replace(string(src), m.old, m.new, 1)), 0o644))
}
