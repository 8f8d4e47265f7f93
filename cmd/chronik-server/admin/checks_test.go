//go:build e2e

package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/autopilot/availability"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

const day = 24 * time.Hour

var now = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

func healthyFacts() *facts {
	f := &facts{now: now, clusterID: "c",
		topics: kadm.TopicDetails{"t": {Topic: "t", Partitions: kadm.PartitionDetails{}}}}
	for id := range int32(3) {
		f.nodes = append(f.nodes, nodeFacts{id: id, address: fmt.Sprint("host:", id),
			disks: []kmsg.DescribeLogDirsResponseDir{{TotalBytes: 100, UsableBytes: 50}},
			health: &health.Report{NodeID: id, ClusterID: "c", Sync: time.Millisecond, UntilFull: day,
				DescriptorLimit: 65536,
				Ports: []health.Port{{Address: "0.0.0.0:1", Authenticates: true, Encrypts: true},
					{Address: "[::1]:2"}},
				Certificates: []health.Certificate{{NotBefore: now.Add(-day), NotAfter: now.Add(day)}}}})
	}
	for p := range int32(30) {
		f.topics["t"].Partitions[p] = kadm.PartitionDetail{Partition: p, Leader: p % 3, Replicas: []int32{0, 1, 2},
			ISR: []int32{0, 1, 2}}
	}
	return f
}

func (f *facts) alter(count int32, change func(*kadm.PartitionDetail)) {
	for i := range count {
		p := f.topics["t"].Partitions[i]
		change(&p)
		f.topics["t"].Partitions[i] = p
	}
}

func rebalances(n int, ago time.Duration, tookMs int64) []message.Flight {
	return []message.Flight{{Group: "g",
		Episodes: slices.Repeat([]message.Episode{{Began: now.Add(-ago), TookMs: tookMs}}, n)}}
}

func reported(check string, severity health.Severity) []health.ActiveKind {
	return []health.ActiveKind{{Check: check, Severity: severity, Count: 1,
		First: []health.Condition{{Problem: "a fault", Advice: "its remedy"}}}}
}

func TestEveryConditionHasItsCheck(t *testing.T) {
	for kind := range new(health.Conditions).Counts() {
		if err := ValidateChecks([]string{kind.Check}); err != nil {
			t.Errorf("%s: %v", kind.Name, err)
		}
	}
}

func TestNewConditionsCountOnlyWhenStrict(t *testing.T) {
	for kind, relaxed := range map[health.Kind]Status{health.TaskBehind: OK, health.MemoryPressure: OK, health.ClockSkewed: Warning} {
		f, info := healthyFacts(), kind.Info()
		for _, n := range f.nodes { // more than maxFindings in all
			n.health.Conditions = []health.ActiveKind{{Kind: info.Name, Check: info.Check, Severity: info.Severity,
				Strict: kind.Strict(), Count: 30, First: make([]health.Condition, 10)}}
		}
		r := diagnose(f)
		strict := r.Status
		r.Relax()
		if strict != Warning || r.Status != relaxed || len(r.Findings) != maxFindings+1 {
			t.Errorf("%s: %s, and relaxed %s with %d findings", info.Name, strict, r.Status, len(r.Findings))
		}
	}
}

func TestCertificateDatesPointToTheClock(t *testing.T) {
	for reason, want := range map[x509.InvalidReason]bool{x509.Expired: true, x509.IncompatibleUsage: false} {
		e := &examination{facts: healthyFacts()}
		e.nodes[1].unreachable = fmt.Errorf("unable to dial: %w",
			&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: reason}})
		checkAddresses(e)
		if len(e.findings) != 1 {
			t.Fatalf("findings: %+v", e.findings)
		}
		if _, got := remedy.Find(e.findings[0].Remedies, remedy.SyncClock); got != want {
			t.Errorf("reason %d: %+v", reason, e.findings[0])
		}
	}
}

func TestSilenceIsNoLostQuorum(t *testing.T) {
	for name, plant := range map[string]func(*facts){
		"a node knows a leader": func(f *facts) { f.states.Voters = 3 },
		"no node is reachable": func(f *facts) {
			f.nodes = []nodeFacts{{id: 1, unreachable: errors.New("refused")}}
		},
	} {
		e := &examination{facts: healthyFacts()}
		e.quorumErr = errNoQuorum
		plant(e.facts)
		checkNodes(e)
		if len(e.findings) != 1 || e.findings[0].Severity != Unknown || len(e.findings[0].Remedies) > 0 {
			t.Errorf("%s: %+v", name, e.findings)
		}
	}
}

func expiring(left time.Duration) []health.Certificate {
	return []health.Certificate{{NotBefore: now.Add(-365 * day), NotAfter: now.Add(left)}}
}

func TestEachProblemIsOneFinding(t *testing.T) {
	type report = health.Report
	type partition = kadm.PartitionDetail
	for i, c := range []struct {
		want  string
		plant func(*facts, *report)
	}{
		{"", func(*facts, *report) {}},
		{"warning schemas", func(_ *facts, r *report) {
			r.Conditions = reported(health.SchemaViolations.Info().Check, health.Warning)
		}},
		{"critical links", func(_ *facts, r *report) {
			r.Conditions = reported(health.MirrorStopped.Info().Check, health.Critical)
		}},
		{"critical storage", func(_ *facts, r *report) { r.Conditions = reported("storage", health.Critical) }},
		{"warning nodes", func(_ *facts, r *report) { r.Conditions = reported("of a later release", "new") }},
		{"warning nodes", func(f *facts, _ *report) { f.down = []int32{7} }},
		{"critical nodes", func(f *facts, _ *report) { f.quorumErr = errNoQuorum }},
		{"critical nodes", func(f *facts, _ *report) {
			f.quorumErr, f.states.Outage.Quorum = context.DeadlineExceeded, availability.NoQuorum()
		}},
		{"unknown nodes", func(f *facts, _ *report) { f.quorumErr = kerr.ClusterAuthorizationFailed }},
		{"critical addresses", func(f *facts, _ *report) { f.nodes[1].unreachable = errors.New("refused") }},
		{"critical addresses", func(_ *facts, r *report) { r.NodeID = 2 }},
		{"critical addresses", func(_ *facts, r *report) { r.ClusterID = "other" }},
		{"warning fsync", func(_ *facts, r *report) { r.Sync = 60 * time.Millisecond }},
		{"critical fsync", func(_ *facts, r *report) { r.Sync = time.Second }},
		{"warning disk", func(f *facts, _ *report) { f.nodes[0].disks[0].UsableBytes = 9 }},
		{"critical disk", func(f *facts, _ *report) { f.nodes[0].disks[0].UsableBytes = 2 }},
		{"warning disk", func(_ *facts, r *report) { r.UntilFull = time.Minute }},
		{"warning descriptors", func(_ *facts, r *report) { r.DescriptorLimit = 1024 }},
		{"critical redundancy", func(f *facts, _ *report) { f.alter(1, func(p *partition) { p.Leader = -1 }) }},
		{"warning redundancy", func(f *facts, _ *report) { f.alter(9, func(p *partition) { p.ISR = p.ISR[:2] }) }},
		{"warning redundancy", func(f *facts, _ *report) {
			f.alter(1, func(p *partition) { p.Replicas = p.Replicas[:2] })
		}},
		{"critical redundancy", func(f *facts, _ *report) {
			f.alter(1, func(p *partition) { p.Leader, p.Replicas = -1, p.Replicas[:2] })
		}},
		{"", func(f *facts, _ *report) { f.alter(6, func(p *partition) { p.Leader = 0 }) }},
		{"warning leaders", func(f *facts, _ *report) { f.alter(12, func(p *partition) { p.Leader = 0 }) }},
		{"critical transactions", func(f *facts, _ *report) { f.hanging = []HangingTransaction{{}} }},
		{"", func(f *facts, _ *report) { f.ongoing = []Transaction{{Started: new(now.Add(-time.Minute))}} }},
		{"warning transactions", func(f *facts, _ *report) {
			f.ongoing = []Transaction{{Started: new(now.Add(-day))}}
		}},
		{"", func(f *facts, _ *report) { f.flights = rebalances(9, time.Minute, -1) }},
		{"", func(f *facts, _ *report) { f.flights = rebalances(64, time.Hour, 5) }},
		{"warning groups", func(f *facts, _ *report) { f.flights = rebalances(10, time.Minute, 5) }},
		{"warning groups", func(f *facts, _ *report) { f.flights = rebalances(1, time.Hour, -1) }},
		{"warning security", func(_ *facts, r *report) { r.Ports[0].Encrypts = false }},
		{"warning security", func(_ *facts, r *report) { r.Ports[0].Authenticates = false }},
		{"warning security", func(_ *facts, r *report) { r.Ports[1] = health.Port{Address: ":5001", Peer: true} }},
		{"", func(_ *facts, r *report) { r.Ports[0].Name = health.RESTProxyPort }},
		{"", func(f *facts, _ *report) { f.proxyLevelErr = &cluster.LevelError{Need: 6, Have: 5} }},
		{"warning settings", func(f *facts, r *report) {
			r.Ports[0].Name = health.RESTProxyPort
			f.proxyLevelErr = &cluster.LevelError{Need: 6, Have: 5}
		}},
		{"warning certificates", func(_ *facts, r *report) { r.Certificates = expiring(29 * day) }},
		{"critical certificates", func(_ *facts, r *report) { r.Certificates = expiring(6 * day) }},
		{"critical certificates", func(_ *facts, r *report) { r.Certificates = expiring(-day) }},
	} {
		f := healthyFacts()
		c.plant(f, f.nodes[0].health)
		r := diagnose(f)
		var got []string
		for _, x := range r.Findings {
			got = append(got, string(x.Severity), x.Check)
		}
		if strings.Join(got, " ") != c.want || string(r.Status) != append(got, "ok")[0] {
			t.Errorf("case %d: got %s with %v, want %q", i, r.Status, r.Findings, c.want)
		}
	}
}

func TestFindingsAreBounded(t *testing.T) {
	f := healthyFacts()
	f.hanging = make([]HangingTransaction, 1000)
	if r := diagnose(f); len(r.Findings) != maxFindings+1 ||
		!strings.HasPrefix(r.Findings[maxFindings].Problem, "980 more") {
		t.Errorf("got %v", r.Findings)
	}
}

func TestOnlyUntrackedTransactionsHang(t *testing.T) {
	here, elsewhere := TopicPartition{"t", 0}, TopicPartition{"t", 1}
	for _, c := range []struct {
		known Transaction
		hangs bool
	}{
		{Transaction{ProducerID: 1, State: "Ongoing", Partitions: []TopicPartition{here}}, false},
		{Transaction{ProducerID: 1, State: "PrepareCommit"}, false},
		{Transaction{ProducerID: 1, State: "Ongoing", Partitions: []TopicPartition{elsewhere}}, true},
		{Transaction{ProducerID: 1, State: "CompleteCommit"}, true},
		{Transaction{ProducerID: 2, State: "Ongoing", Partitions: []TopicPartition{here}}, true},
	} {
		got := untracked([]HangingTransaction{{TopicPartition: here, ProducerID: 1}}, []Transaction{c.known})
		if (len(got) == 1) != c.hangs {
			t.Errorf("%+v: got %v", c.known, got)
		}
	}
}
