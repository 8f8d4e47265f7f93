// Command chronik-sim runs whole clusters in one goroutine, with virtual time, disks and networks (package
// actors/actortest). A seed determines everything that happens, so that a run can be repeated and explained.
//
//	go run ./cmd/chronik-sim --seed 42                  prints the events of one seed
//	go run ./cmd/chronik-sim --first 1 --seeds 2000     runs many seeds on all CPUs, and prints which ones fail
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/actortest"
	"chronik/cmd/internal/numflag"
)

func main() {
	// At a signal, the jobs are ended and the built binary is removed.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := newApp().RunContext(ctx, os.Args)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "chronik-sim:", err)
		os.Exit(1)
	}
}

func newApp() *cli.App {
	return &cli.App{
		Name: "chronik-sim", Usage: "run the deterministic simulation", HideHelpCommand: true, Action: act,
		Flags: numflag.Wrap([]cli.Flag{
			&cli.Uint64Flag{Name: "seed", Usage: "print the trace of one `SEED`"},
			&cli.BoolFlag{Name: "messages", Usage: "include every message in the trace"},
			&cli.Uint64Flag{Name: "first", Value: 1, Usage: "first `SEED` of the range"},
			&cli.Uint64Flag{Name: "seeds", Value: 100, Usage: "number of seeds to run"},
			&cli.BoolFlag{Name: "stop", Usage: "stop at the first failing seed"},
			&cli.DurationFlag{Name: "for", Usage: "stop after `DURATION`"},
			&cli.Uint64Flag{Name: "least", Value: 1, Usage: "with --for: fail if fewer than `N` seeds ran"},
			&cli.Uint64Flag{Name: "jobs", Aliases: []string{"j"}, Value: uint64(runtime.NumCPU()), Usage: "number of parallel processes"},
		}),
	}
}

func act(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unexpected argument %q; see --help", c.Args().First())
	}
	if c.Uint64("jobs") == 0 || c.Uint64("seeds") == 0 {
		return errors.New("--jobs and --seeds must be at least 1")
	}
	dir, err := os.MkdirTemp("", "chronik-sim")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	bin, err := build(c.Context, dir)
	if err != nil {
		return err
	}
	if c.IsSet("seed") {
		return tell(c.Context, bin, c.Uint64("seed"), c.Bool("messages"), c.App.Writer)
	}
	return many(c.Context, bin, c.Uint64("first"), c.Uint64("seeds"), min(c.Uint64("jobs"), c.Uint64("seeds")), c.Bool("stop"), c.Duration("for"), c.Uint64("least"), c.App.Writer)
}

// build builds the program that runs seeds. It is a test binary, since package actortest can only run inside
// a test.
func build(ctx context.Context, dir string) (string, error) {
	bin := filepath.Join(dir, "simulation")
	out, err := exec.CommandContext(ctx, "go", "test", "-c", "-tags=e2e", "-vet=off", "-o", bin, "chronik/actors/actortest").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building the simulation (run this inside a checkout, with Go installed): %w\n%s", err, out)
	}
	return bin, nil
}

// job returns the command for a process that runs seeds.
func job(ctx context.Context, bin string, first, seeds, step uint64) *exec.Cmd {
	cmd := exec.CommandContext(ctx, bin, "-test.run", "^TestForCommand$", "-test.timeout", "0")
	// A job keeps to one CPU, also while it collects garbage: the others have jobs of their own.
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", fmt.Sprintf("CHRONIK_SIM_JOB=%d %d %d", first, seeds, step))
	cmd.Stderr = os.Stderr
	return cmd
}

// result parses a job's line about one seed. ok is false for any other line.
func result(line string) (seed uint64, x actortest.Figures, hash, wrong string, ok bool) {
	rest, ok := strings.CutPrefix(line, "SEED ")
	if !ok {
		return seed, x, "", "", false
	}
	var figures string
	n, _ := fmt.Sscanf(rest, "%d %s %s %q", &seed, &figures, &hash, &wrong)
	return seed, x, hash, wrong, n == 4 && json.Unmarshal([]byte(figures), &x) == nil
}

// each runs a job and calls take with each line of its output.
func each(cmd *exec.Cmd, take func(line string)) error {
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		take(lines.Text())
	}
	return cmd.Wait()
}

// handled matches a line about a single message.
var handled = regexp.MustCompile(`^\s*\S+\s+node \d+\s+\*`)

func tell(ctx context.Context, bin string, seed uint64, messages bool, w io.Writer) error {
	out := bufio.NewWriter(w)
	defer out.Flush()
	verdict := errors.New("the run ended early")
	err := each(job(ctx, bin, seed, 1, 1), func(line string) {
		_, x, hash, wrong, ok := result(line)
		switch {
		case !ok && (line == "PASS" || !messages && handled.MatchString(line)):
		case !ok:
			fmt.Fprintln(out, line)
		case ok && wrong != "":
			fmt.Fprintln(out, "VIOLATION", wrong)
			verdict = fmt.Errorf("seed %d failed", seed)
		case ok:
			fmt.Fprintf(out, "seed %d passed (trace %s): %v\n", seed, hash, x)
			verdict = nil
		}
	})
	return errors.Join(verdict, err)
}

// total has the results of all jobs.
type total struct {
	mu     sync.Mutex
	done   int
	failed []string
	sum    actortest.Figures
}

// verdict returns the error of a run: a seed has failed, or did not run. If the time was up first, it is
// enough that least seeds ran; fewer mean that a seed hangs, or that all have become slow.
func (all *total) verdict(seeds, least uint64, late bool) error {
	left := seeds - uint64(all.done)
	switch {
	case len(all.failed) > 0 || !late && left > 0:
		return fmt.Errorf("%d of %d seeds failed, %d did not run", len(all.failed), seeds, left)
	case left > 0 && uint64(all.done) < least:
		return fmt.Errorf("only %d seeds ran before the time limit, expected at least %d", all.done, least)
	}
	return nil
}

// many runs jobs in parallel and shows their progress. most limits the time; 0 means no limit.
func many(ctx context.Context, bin string, first, seeds, jobs uint64, stop bool, most time.Duration, least uint64, w io.Writer) error {
	var all total
	var wait sync.WaitGroup
	began := time.Now()
	rate := func() float64 { return float64(all.done) / time.Since(began).Hours() / float64(jobs) }
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if most > 0 {
		ctx, cancel = context.WithTimeout(ctx, most)
		defer cancel()
	}
	for j := range jobs {
		wait.Go(func() {
			err := each(job(ctx, bin, first+j, seeds-j, jobs), func(line string) {
				seed, x, _, wrong, ok := result(line)
				if !ok {
					return
				}
				all.mu.Lock()
				defer all.mu.Unlock()
				all.done++
				all.sum.Add(x)
				if wrong != "" {
					all.failed = append(all.failed, fmt.Sprintf("%s\n    go run ./cmd/chronik-sim --seed %d", wrong, seed))
					// Print failures at once, so that work on them can begin before thousands of other seeds
					// have run.
					fmt.Fprintf(os.Stderr, "\r%s\n", all.failed[len(all.failed)-1])
					if stop {
						cancel()
					}
				}
				fmt.Fprintf(os.Stderr, "\r%d of %d seeds, %d failed, %.0f seeds per CPU-hour ",
					all.done, seeds, len(all.failed), rate())
			})
			if err != nil && ctx.Err() == nil {
				all.mu.Lock()
				defer all.mu.Unlock()
				all.failed = append(all.failed, fmt.Sprintf("job failed: %v", err))
			}
		})
	}
	wait.Wait()
	fmt.Fprintln(os.Stderr)
	fmt.Fprintf(w, "%d seeds in %v, %.0f per CPU-hour: %v\n",
		all.done, time.Since(began).Round(time.Second), rate(), all.sum)
	for _, f := range all.failed {
		fmt.Fprintln(w, f)
	}
	return all.verdict(seeds, least, errors.Is(ctx.Err(), context.DeadlineExceeded))
}
