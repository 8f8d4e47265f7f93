//go:build e2e

package operator

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestConsumeMemory(t *testing.T) {
	suite.Require(t, suite.Extended)
	e2e.Needs(t, "kcat")
	cluster := e2e.StartCluster(t, 3, "--bind-addr", "127.0.0.1")
	c := e2e.CommandLine{T: t, Addrs: cluster.Addrs()}
	for _, load := range []struct {
		codec          string
		records, width int
	}{{"none", 2_000_000, 1}, {"zstd", 2_000_000, 1}, {"gzip", 200_000, 1000}} {
		var in strings.Builder
		for i := range load.records {
			fmt.Fprintf(&in, "%0*d\n", load.width, i)
		}
		c.Run("topic create -p 12 -r 1", load.codec)
		e2e.MustRun(t, in.String(), "kcat", "-P", "-b", c.Addrs[0], "-t", load.codec, "-z", load.codec,
			"-X", "batch.num.messages=100000", "-X", "linger.ms=100", "-X", "enable.idempotence=true")
		peak := consumePeak(c, load.codec, load.records)
		t.Logf("%+v: %d MB", load, peak/1e6)
		if peak > 100e6 {
			t.Errorf("%+v: consume needs over 100 MB", load)
		}
	}
}

// consumePeak reads the numbers below count, and returns the command's peak resident bytes.
func consumePeak(c e2e.CommandLine, topic string, count int) int {
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, e2e.Binary(c), c.Args("topic consume --from-beginning", topic)...)
	defer func() {
		cancel()
		_ = cmd.Wait()
	}()
	out, err := cmd.StdoutPipe()
	c.Must(err)
	c.Must(cmd.Start())
	lines, seen := bufio.NewScanner(out), make([]bool, count)
	for i := range count {
		lines.Scan()
		n, err := strconv.Atoi(lines.Text())
		if err != nil || seen[n] {
			c.Fatalf("line %d is missing or repeated: %q", i, lines.Text())
		}
		seen[n] = true
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // rusage would include this process
	c.Must(err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	kilobytes, err := strconv.Atoi(strings.Fields(peak)[0])
	c.Must(err)
	return kilobytes << 10
}
