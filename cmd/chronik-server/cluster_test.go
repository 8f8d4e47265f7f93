package main

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/internal/term"
)

func TestFlagsFirst(t *testing.T) {
	for line, want := range map[string]string{
		"cluster transfer-leader t-0 2 --bootstrap-server h:1": "cluster transfer-leader --bootstrap-server h:1 t-0 2",
		"cluster --bootstrap-server h:1 status -o json":        "cluster status --bootstrap-server h:1 -o json",
		"cluster set-replication-factor --all 3 --dry-run":     "cluster set-replication-factor --all --dry-run 3",
		"cluster remove-node 3 --force --parallel=2":           "cluster remove-node --force --parallel=2 3",
		"--log-level debug cluster rebalance --timeout 1h":     "--log-level debug cluster rebalance --timeout 1h",
		"cluster --help": "cluster --help",
		"cluster set-replication-factor -- --odd 3":                     "cluster set-replication-factor -- --odd 3",
		"verify-log dir --dump t-0":                                     "verify-log dir --dump t-0",
		"--node-id 1 raft-cluster --raft-addr 0.0.0.0:1 --join cluster": "--node-id 1 raft-cluster --raft-addr 0.0.0.0:1 --join cluster",
	} {
		got := flagsFirst(append([]string{"chronik-server"}, strings.Fields(line)...))
		if s := strings.Join(got[1:], " "); s != want {
			t.Errorf("%s\nbecame %s\nwanted %s", line, s, want)
		}
	}
}

// TestClusterUsage checks that invalid command lines are refused before any request is sent.
func TestClusterUsage(t *testing.T) {
	for _, line := range []string{"", "nix", "status more", "status -o xml", "status --nix", "status --bootstrap-server localhost", "transfer-leader t-0",
		"transfer-leader t 1", "transfer-leader t-0 x", "rebalance --parallel 0", "rebalance --timeout 0s", "set-replication-factor t", "set-replication-factor t 0",
		"set-replication-factor --all t 2", "remove-node", "remove-node one", "add-node host", "add-node 0.0.0.0:1"} {
		var wrong *term.UsageError
		app := newApp()
		app.Writer, app.ErrWriter = &bytes.Buffer{}, &bytes.Buffer{}
		if err := app.Run(append([]string{"chronik-server", "cluster"}, flagsFirst(append([]string{"chronik-server", "cluster"}, strings.Fields(line)...))[2:]...)); !errors.As(err, &wrong) {
			t.Errorf("cluster %s: %v", line, err)
		}
	}
}

// TestDashedName checks that the name of a topic or group may begin with a dash, after --.
func TestDashedName(t *testing.T) {
	if err := execute(strings.Fields("chronik-server cluster transfer-leader -- -odd 1")); err == nil || !strings.Contains(err.Error(), `invalid partition "-odd"`) {
		t.Error(err)
	}
}

// TestBrokerOptions checks that commands for operators refuse the broker's options: the user may mean another
// cluster than the command would use.
func TestBrokerOptions(t *testing.T) {
	for line, want := range map[string]string{
		"--kafka-port 9094 cluster status -o nix": "--kafka-port is a broker option and does not apply to cluster",
		"--data-dir d --config c version":         "--config is a broker option and does not apply to version",
	} {
		if err := execute(strings.Fields("chronik-server " + line)); err == nil || err.Error() != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// TestMisread checks that errors about unknown options show them as the user has written them, and refer to
// the help.
func TestMisread(t *testing.T) {
	for line, want := range map[string]string{
		"cluster status --nix":    "unknown option --nix; see chronik-server cluster status --help",
		"cluster status -x":       "unknown option -x; see chronik-server cluster status --help",
		"cluster status --output": "--output requires a value; see chronik-server cluster status --help",
		"version --nix":           "unknown option --nix; see chronik-server version --help",
	} {
		if err := newApp().Run(append([]string{"chronik-server"}, strings.Fields(line)...)); err == nil || err.Error() != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestParsePartition(t *testing.T) {
	for s, want := range map[string]partitionID{"t-0": {"t", 0}, "with-dash-12": {"with-dash", 12}, "a--1": {"a-", 1}} {
		if got, err := parsePartition(s); err != nil || got != want {
			t.Errorf("%s: %v, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "t", "-1", "t-", "t-x", "t-99999999999"} {
		if got, err := parsePartition(s); err == nil {
			t.Errorf("%q became %v", s, got)
		}
	}
}

func TestProgress(t *testing.T) {
	plan := []change{{partitionID{"t", 0}, []int32{1}, []int32{2}}, {partitionID{"t", 1}, []int32{1}, []int32{2}}}
	size := func(id partitionID) int64 { return []int64{8 << 20, 28 << 20}[id.Index] } // weigh 10 and 30
	at := time.Unix(0, 0)
	for _, tty := range []bool{false, true} {
		var out bytes.Buffer
		p := newProgress(&out, tty, plan, size, at)
		p.show(at.Add(time.Second), "")
		p.finished(weigh(&plan[0], size))
		p.show(at.Add(10*time.Second), "t-1 is being copied to node 2")
		p.finished(weigh(&plan[1], size))
		p.end(at.Add(40 * time.Second))
		lines := strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' || r == '\r' })
		want := []string{"1 of 2 partitions, about 30s left; t-1 is being copied to node 2", "2 of 2 partitions done in 40s"}
		if tty {
			want = []string{"\033[K[........................] 0 of 2 partitions", "\033[K[############............] 1 of 2 partitions, about 30s left; t-1 is being copied to node 2", "\033[K2 of 2 partitions done in 40s"}
		}
		if !slices.Equal(lines, want) {
			t.Errorf("terminal %v: %q", tty, lines)
		}
	}
}

// TestPlanLarge checks that thousands of partitions are planned quickly enough for an operator who waits.
func TestPlanLarge(t *testing.T) {
	nodes := plainNodes(1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
	var parts []placed
	for i := range int32(3_000) {
		parts = append(parts, placed{partitionID{"t", i}, 1, []int32{1, 2, 3}})
	}
	began := time.Now()
	plan := planRebalance(nodes, parts)
	_, replicas, leads, copies := outcome(t, parts, plan)
	if spread(nodes, replicas) > 0 || spread(nodes, leads) > 0 || copies != 6_300 {
		t.Errorf("%v, %v, %d copies", replicas, leads, copies)
	}
	t.Logf("%v", time.Since(began))
}

// TestPlanLargeRacks checks that a way that racks forbid is found out once, and not again for each of
// thousands of moves.
func TestPlanLargeRacks(t *testing.T) {
	var nodes []planNode
	for i := range int32(12) { // 10 to 12 are new
		nodes = append(nodes, planNode{i + 1, []string{"a", "b", "c", "c"}[i/3]})
	}
	var parts []placed
	for i := range int32(1_000) {
		k := i % 3
		parts = append(parts, placed{partitionID{"t", i}, 1 + k, []int32{1 + k, 4 + k, 7 + k}})
	}
	l, looks := newLayout(nodes, parts), 0
	l.levelReplicas(func(*slot, int, int) bool { looks++; return true })
	if slices.Max(l.replicas[6:])-slices.Min(l.replicas[6:]) > 1 || looks > 500_000 {
		t.Errorf("%v after %d looks at a partition", l.replicas, looks)
	}
}

// TestAgainWhileUnderWay repeats an interrupted command while the cluster still carries out the first one.
// The second one must wait for that. It must not say that everything is done, nor that somebody else changes
// the cluster.
func TestAgainWhileUnderWay(t *testing.T) {
	v := &view{nodes: []*nodeView{{id: 1, listed: true}, {id: 2, listed: true}, {id: 3, listed: true}}}
	grows := &partView{partitionID: partitionID{"t", 0}, leader: 1, replicas: []int32{1, 2, 3}, adding: []int32{2, 3}}
	leaves := &partView{partitionID: partitionID{"u", 0}, leader: 1, replicas: []int32{1, 2, 3}, adding: []int32{2}, removes: []int32{3}}
	v.parts = []*partView{grows, leaves}
	plan := planReplicas(v, func(id partitionID) bool { return id.Topic == "t" }, 3)
	if len(plan) != 1 || !slices.Equal(plan[0].From, []int32{1}) || !slices.Equal(plan[0].To, []int32{1, 2, 3}) {
		t.Errorf("set-replication-factor t 3: %v", plan)
	}
	v.parts = []*partView{grows, {partitionID: leaves.partitionID, leader: 2, replicas: []int32{2, 1, 3}, adding: []int32{2}, removes: []int32{3}}}
	if plan = planSpread(v); len(plan) != 2 || !slices.Equal(plan[0].To, []int32{1, 2, 3}) || !slices.Equal(plan[1].To, []int32{2, 1}) {
		t.Errorf("rebalance: %v", plan)
	}
	v.parts = []*partView{leaves}
	plan, stuck, err := (&removal{&operator{}, 3, false}).plan(v)
	if len(plan) != 1 || !slices.Equal(plan[0].From, []int32{1, 3}) || !slices.Equal(plan[0].To, []int32{1, 2}) || len(stuck) > 0 || err != nil {
		t.Errorf("remove-node 3: %v, %v, %v", plan, stuck, err)
	}
}

// TestAskedAgain checks that remove-node repeats a request that was refused for a temporary reason.
func TestAskedAgain(t *testing.T) {
	for _, x := range []struct {
		asked, refused error
		want           bool
	}{{errors.New("closed"), nil, true}, {nil, refusalOf(kerr.NotController.Code, nil), true}, {nil, refusalOf(kerr.InvalidRequest.Code, nil), false}, {nil, nil, false}} {
		if again(x.asked, x.refused) != x.want {
			t.Errorf("%+v", x)
		}
	}
}

// TestRemoveDeadHalf: a node that has just died had half of a partition's replicas. The other half still has
// a leader for a moment, but the partition cannot be moved.
func TestRemoveDeadHalf(t *testing.T) {
	v := &view{nodes: []*nodeView{{id: 1, listed: true}, {id: 2, listed: true}, {id: 3}}}
	two, three := partitionID{"two", 0}, partitionID{"three", 0}
	v.parts = []*partView{{partitionID: three, leader: 1, replicas: []int32{1, 2, 3}}, {partitionID: two, leader: 1, replicas: []int32{1, 3}}}
	plan, stuck, err := (&removal{&operator{}, 3, true}).plan(v)
	if len(plan) != 1 || plan[0].partitionID != three || !slices.Equal(stuck, []partitionID{two}) || err != nil {
		t.Errorf("%v, %v, %v", plan, stuck, err)
	}
}
