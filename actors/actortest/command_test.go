//go:build e2e

package actortest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
)

// TestForCommand is what cmd/chronik-sim runs, since a process follows a seed only inside a test.
// CHRONIK_SIM_JOB has the first seed, the number of seeds and the step between them. The output has a line
// for each seed, with its number, figures, trace hash (brief if there are many) and error; for a single seed,
// also the story.
func TestForCommand(t *testing.T) {
	var first, seeds, step uint64
	if n, _ := fmt.Sscan(os.Getenv("CHRONIK_SIM_JOB"), &first, &seeds, &step); n < 3 || step == 0 {
		t.Skip("for cmd/chronik-sim")
	}
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	var tell func(string)
	if seeds == 1 {
		tell = func(line string) { fmt.Fprintln(out, line) }
	}
	for s := first; s < first+seeds; s += step {
		t.Run(strconv.FormatUint(s, 10), func(t *testing.T) {
			defer func() { // the job goes on with its other seeds
				if r := recover(); r != nil {
					fmt.Fprintf(out, "SEED %d {} 0 %q\n", s, fmt.Sprintf("panic: %v\n%s", r, debug.Stack()))
				}
			}()
			x, hash, err := Simulate(t, s, seeds > 1, tell)
			wrong := ""
			if err != nil {
				wrong = err.Error()
			}
			b, err := json.Marshal(x)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(out, "SEED %d %s %016x %q\n", s, b, hash, wrong)
			out.Flush()
		})
	}
}
