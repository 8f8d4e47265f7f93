package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// job is a script, and the smallest unit that has a result.
type job struct {
	name   string
	script string
	alone  bool // nothing runs beside it
	build  *job // runs before all jobs, with $BUILT as a directory for its output
}

// run runs the jobs of p that have no result in v: first their builds, then one job per CPU, and last those that
// need the machine alone.
func (p part) run(ctx context.Context, out io.Writer, v *verdict) error {
	if v.finished() {
		return nil
	}
	jobs, err := p.jobs()
	if err != nil {
		return fmt.Errorf("listing the jobs of %s: %w", p.name, err)
	}
	v.Jobs = len(jobs)
	var builds, shared, alone []job
	for _, j := range jobs {
		if _, done := v.Results[j.name]; done {
			continue
		}
		if j.build != nil && !slices.Contains(builds, *j.build) {
			builds = append(builds, *j.build)
		}
		if j.alone {
			alone = append(alone, j)
		} else {
			shared = append(shared, j)
		}
	}
	built, err := os.MkdirTemp("", "verify")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(built) }()
	if err := os.MkdirAll(v.dir(), 0o755); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "\n== %s: %d jobs to run\n", p.name, len(shared)+len(alone))
	r := &runner{out: out, verdict: v, built: built, began: time.Now().Add(-v.Took)}
	// A build has no result of its own: if it fails, so do its jobs.
	if err := r.runAll(ctx, builds, runtime.NumCPU(), false); err != nil {
		return err
	}
	if err := r.runAll(ctx, shared, runtime.NumCPU(), true); err != nil {
		return err
	}
	return r.runAll(ctx, alone, 1, true)
}

type runner struct {
	built string
	began time.Time // moved back by the time of earlier runs

	mu      sync.Mutex
	out     io.Writer
	verdict *verdict
}

func (r *runner) runAll(ctx context.Context, jobs []job, atOnce int, record bool) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, j := range jobs {
		group.Go(func() error {
			passed, err := r.execute(ctx, j)
			if err != nil || !record {
				return err
			}
			return r.record(j, passed)
		})
	}
	return group.Wait()
}

func (r *runner) execute(ctx context.Context, j job) (passed bool, err error) {
	interrupted := errors.New("interrupted; run it again to continue")
	if ctx.Err() != nil {
		return false, interrupted
	}
	log, err := os.Create(filepath.Join(r.verdict.dir(), j.name+".log"))
	if err != nil {
		return false, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.CommandContext(ctx, "bash", "-exc", j.script)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), changesTests), "BUILT="+r.built, "CHRONIK_CI=1") // a missing client fails
	cmd.Stdout, cmd.Stderr = log, log
	// In its own process group, the job cannot die of Ctrl-C before ctx is done, which would count as a failure.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = 10 * time.Second
	began := time.Now()
	failure := cmd.Run()
	if ctx.Err() != nil {
		return false, interrupted
	}
	result := "ok    " + j.name
	if failure != nil {
		result = "FAIL  " + log.Name()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err = fmt.Fprintln(r.out, result, time.Since(began).Round(time.Second))
	return failure == nil, err
}

// changesTests reports whether a variable of the caller's could change what a verdict means.
func changesTests(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return strings.HasPrefix(name, "CHRONIK_") && name != "CHRONIK_TOOLS" && name != "CHRONIK_FUZZ"
}

func (r *runner) record(j job, passed bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, err := currentCode()
	if err != nil {
		return err
	}
	if now.Tree != r.verdict.Tree {
		return fmt.Errorf("files changed while %s ran; see git status, and edit in another checkout", j.name)
	}
	r.verdict.Results[j.name] = passed
	r.verdict.Took = time.Since(r.began)
	return r.verdict.save()
}
