//go:build e2e

package admin

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
)

func TestDoctorNamesTheNodesThatAreDown(t *testing.T) {
	refused := fmt.Errorf("unable to dial: %w", &net.OpError{Op: "dial", Err: errors.New("connection refused")})
	for name, c := range map[string]struct {
		cause      error
		down       bool
		want, lack string
	}{
		"down":          {refused, true, "cannot be changed; down or unreachable: node 1, node 2", "advertises"},
		"firewall":      {refused, false, "node 1 advertises", "is down"},
		"bad handshake": {errors.New("bad certificate"), true, "node 1 advertises", "is down"},
	} {
		f := healthyFacts()
		f.quorumErr = errNoQuorum
		f.states.Nodes = map[int32]admincall.NodeState{1: {Down: c.down}, 2: {Down: c.down}}
		f.nodes[1], f.nodes[2] = nodeFacts{id: 1, unreachable: c.cause}, nodeFacts{id: 2, unreachable: c.cause}
		r := diagnose(f)
		if got := fmt.Sprint(r.Findings); r.Status != Critical || !strings.Contains(got, c.want) || strings.Contains(got, c.lack) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestLeadersThatReturnAreNoWarning(t *testing.T) {
	for name, c := range map[string]struct {
		plant func(*facts)
		want  Status
	}{
		"after a restart": {func(*facts) {}, Info},
		"turned off":      {func(f *facts) { f.states.LeaderCheckMs = 0 }, Warning},
		"checked rarely":  {func(f *facts) { f.states.LeaderCheckMs = day.Milliseconds() }, Warning},
		"unfit nodes":     {func(f *facts) { f.states.Nodes = map[int32]admincall.NodeState{1: {Unfit: true}, 2: {Unfit: true}} }, Warning},
		"out of sync":     {func(f *facts) { f.alter(30, func(p *kadm.PartitionDetail) { p.ISR = []int32{0} }) }, Warning},
		"all prefer it":   {func(f *facts) { f.alter(30, func(p *kadm.PartitionDetail) { p.Replicas = []int32{0, 1, 2} }) }, Warning},
	} {
		e := &examination{facts: healthyFacts()}
		e.states.LeaderCheckMs = (5 * time.Minute).Milliseconds()
		e.alter(30, func(p *kadm.PartitionDetail) {
			p.Replicas = []int32{p.Leader, (p.Leader + 1) % 3, (p.Leader + 2) % 3}
			p.Leader = 0
		})
		c.plant(e.facts)
		checkLeaders(e)
		if len(e.findings) != 1 || e.findings[0].Severity != c.want {
			t.Errorf("%s: %+v", name, e.findings)
		}
	}
}

func TestUserPartitionsAreNamedFirst(t *testing.T) {
	e := &examination{facts: healthyFacts()}
	e.alter(30, func(p *kadm.PartitionDetail) { p.Leader = -1 })
	e.topics["__consumer_offsets"] = kadm.TopicDetail{Topic: "__consumer_offsets", Partitions: e.topics["t"].Partitions}
	checkRedundancy(e)
	if got := e.findings[0].Problem; !strings.Contains(got, "leader: t-0, t-1") {
		t.Error(got)
	}
}
