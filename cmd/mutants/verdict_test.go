package main

import "testing"

// TestFinder has the output of go test and of the simulation when a bug was found, and when a run failed for
// another reason ("").
func TestFinder(t *testing.T) {
	const trace = "\n\ngoroutine 20 [running]:\ntesting.(*M).startAlarm.func1()\n"
	for _, c := range []struct{ name, out, want string }{
		{"a test fails", "--- FAIL: TestRing (0.01s)\n    ring_test.go:8: lost\nFAIL\nFAIL\tchronik/wal\t0.005s\nFAIL\n", "TestRing"},
		{"a test panics", "--- FAIL: TestRing (0.01s)\npanic: BUG: x [recovered, repanicked]" + trace, "TestRing"},
		{"a subtest fails", "ok  \tchronik/wal\t1s\n    --- FAIL: TestSimulation/7 (0.01s)\n", "TestSimulation/7"},
		{"an actor panics", "panic: node 1: BUG: no entry (in the replica actor, handling *message.WriteDone)" + trace + "FAIL\tchronik/actors\t0.01s\nFAIL\n",
			"panic: node 1: BUG: no entry (in the replica actor, handling *message.WriteDone)"},
		{"a goroutine panics", "panic: runtime error: index out of range [1] with length 1" + trace, "panic: runtime error: index out of range [1] with length 1"},
		{"the process ends itself", "FATAL: writing segments: bad\nFAIL\tchronik/wal\t0.005s\nFAIL\n", "FATAL: writing segments: bad"},
		{"one test fails, another hangs", "--- FAIL: TestRing (0.00s)\npanic: test timed out after 2s\n\trunning tests:\n\t\tTestSlow (2s)" + trace, "TestRing"},
		{"the time is up", "panic: test timed out after 10m0s\n\trunning tests:\n\t\tTestSlow (9m0s)\n\t\tTestSlow/7 (1s)" + trace + "FAIL\tchronik/wal\t600.005s\nFAIL\n", ""},
		{"the time is up amid a log that tells of a bug", "BUG: is what a line says\npanic: test timed out after 2s\n\trunning tests:\n\t\tTestSlow (2s)" + trace, ""},
		{"the tests do not build", "# chronik/wal\nwal/ring.go:1:34: undefined: x\nFAIL\tchronik/wal [build failed]\nFAIL\n", ""},
		{"killed from outside", "signal: killed\nFAIL\tchronik/wal\t2.005s\nFAIL\n", ""},
	} {
		if got, err := finder(c.out); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}
	}
	const totals = "31 seeds in 9s, 6200 per CPU-hour: 1 crash\n"
	for _, c := range []struct{ name, out, stderr, want string }{
		{"a seed fails", totals + "node 2: BUG: x panicked the actor\n    go run ./cmd/chronik-sim --seed 30\n", "", "seed 31 or so: node 2: BUG: x panicked the actor"},
		{"a job was killed, and a seed fails", totals + "job failed: signal: killed\noffset 4 was lost\n", "", "seed 31 or so: offset 4 was lost"},
		{"a job panics", totals + "job failed: exit status 2\n", "3 of 500 seeds\npanic: BUG: y" + trace, "panic: BUG: y"},
		{"a job was killed", totals + "job failed: signal: killed\n", "31 of 500 seeds, 0 failed", ""},
		{"it does not build", "", "chronik-sim: building the simulation: exit status 1", ""},
	} {
		if got, err := finderOfSeeds(c.out, c.stderr); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}
	}
}
