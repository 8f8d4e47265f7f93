//go:build e2e

package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestLoadTool runs each mode of chronik-bench against a node, and checks that the records it claims to have
// verified exist.
func TestLoadTool(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	bench, n := e2e.BenchBinary(t), e2e.StartStandalone(t)
	report := filepath.Join(t.TempDir(), "report.html")
	for _, line := range []string{
		"produce --partitions 4 --verify --keys 3 --pid " + fmt.Sprint(n.Cmd.Process.Pid),
		"produce --partitions 4 --topic packed --codec zstd --rate 100 --verify --html " + report,
		"consume --connections 2",
		"end-to-end --rate 200 --verify --codec lz4",
		"group --groups 2 --members 2 --rate 100",
	} {
		args := append(strings.Fields(line), "--bootstrap", n.Addr, "--duration", "2s", "--warm-up", "500ms")
		out, err := e2e.Run(t, time.Minute, "", bench, args...)
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		var r struct {
			MB       float64 `json:"mb_per_s"`
			P99      float64 `json:"p99_ms"`
			CPU      float64 `json:"cpu_s_per_gb"`
			Verified int64   `json:"verified_records"`
		}
		if err := json.Unmarshal([]byte(out), &r); err != nil { // and nothing but JSON: no terminal, no progress
			t.Fatalf("%s: %v in %s", line, err, out)
		}
		if r.MB <= 0 || r.P99 <= 0 || strings.Contains(line, "--verify") && r.Verified == 0 || strings.Contains(line, "--pid") && r.CPU == 0 {
			t.Errorf("%s: %s", line, out)
		}
	}
	checkClientModes(t, bench, n)
	if html, err := os.ReadFile(report); err != nil || strings.Count(string(html), "<svg") != 3 || strings.Contains(string(html), "src=") {
		t.Errorf("the report: %v, %d plots", err, strings.Count(string(html), "<svg"))
	}
	out, err := e2e.Run(t, time.Minute, "", bench, "produce", "--compare", n.Addr+","+n.Addr, "--rounds", "2", "--duration", "1s", "--warm-up", "100ms")
	var c struct {
		Ratios map[string]struct{ Median, Min, Max float64 }
	}
	if err != nil || json.Unmarshal([]byte(out), &c) != nil || c.Ratios["mb_per_s"].Median <= 0 || c.Ratios["mb_per_s"].Min > c.Ratios["mb_per_s"].Max {
		t.Errorf("--compare: %v\n%s", err, out)
	}
	if out, err := e2e.Run(t, time.Minute, "", bench, "produce", "--bootstrap", n.Addr, "--topic", "absent"); err == nil || !strings.Contains(out, "--topic absent") {
		t.Errorf("a topic that is not there: %v\n%s", err, out)
	}
}

// checkClientModes compares what the franz-go modes report with what the node has.
func checkClientModes(t *testing.T, bench string, n *e2e.Node) {
	run := func(mode, flags string) e2e.Figures {
		f, err := e2e.RunBench(t, bench, mode, n.Addr, nil,
			strings.Fields(flags+" --topic clients --partitions 1 --duration 500ms --warm-up 0s")...)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	sent := run("client", "--record 100 --rate 200 --keys 5 --consumers 2 --codec zstd").TotalBytes +
		run("client", "--record 100 --sync --producers 3").TotalBytes
	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	admin := kadm.NewClient(cl)
	ends, err := admin.ListEndOffsets(e2e.Within(t), "clients")
	if end := ends["clients"][0].Offset; err != nil || end == 0 || end*100 != sent {
		t.Errorf("%d bytes were reported, and the topic has %d records: %v", sent, end, err)
	}
	reported, committed := run("commit", "--groups 2").RecordsPerSec/2, int64(0)
	groups, err := admin.ListGroups(e2e.Within(t))
	for _, g := range admin.FetchManyOffsets(e2e.Within(t), groups.Groups()...) {
		committed += g.Fetched["clients"][0].At
	}
	// Each group's last commit may end after the measured time.
	if late := committed - int64(reported); err != nil || committed == 0 || late < 0 || late > 2 {
		t.Errorf("%v commits were reported, and the groups have made %d: %v", reported, committed, err)
	}
}
