//go:build e2e

package admin

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/protocol/extension"
)

func fileText(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// TestCriticalFindingsHaveAlerts lists every place where a check makes a finding critical itself. All others come from
// addFaults, and so share their threshold with a condition.
func TestCriticalFindingsHaveAlerts(t *testing.T) {
	const conditions, clientOnly = `chronik_conditions{severity="critical"} > 0`, ""
	raised := func(k health.Kind) string {
		return fmt.Sprintf("chronik_conditions{severity=%q} > 0", k.Info().Severity)
	}
	expressions := map[string]string{ // by a part of the finding's source
		"cause.Error()":                     `up{job=~".*chronik.*"} == 0`,
		"configs cannot be changed":         "chronik_metadata_has_leader == 0",
		"partitions without a leader":       "max by (job) (chronik_partitions_offline) > 0",
		"but node %d uses":                  "min by (job) (chronik_object_store_url_hash) != max by (job) (chronik_object_store_url_hash)",
		"hangs in":                          raised(health.TransactionHanging),
		"not valid by this machine's clock": raised(health.CertificateExpiring),
		"leads to node":                     raised(health.AddressShared),
		"as node %d does":                   raised(health.AddressShared),
		"c.Problem":                         conditions,
		"more of the kind":                  conditions,
		"cannot be reached from here":       clientOnly,
		"leads to another cluster":          clientOnly,
		"cannot use %s: %v":                 clientOnly, // only Apache Kafka reports a failed directory
	}
	rules := fileText(t, "../deploy/monitoring/alerts.yml")
	statement := regexp.MustCompile(`.*([({ ]Critical\b|\(severity\()(.*[,+]\n)*.*`)
	files, _ := filepath.Glob("check*.go")
	paired := 0
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, finding := range statement.FindAllString(fileText(t, name), -1) {
			known := strings.TrimSpace(finding) == "return Critical" // in severity
			for part := range expressions {
				if strings.Contains(finding, part) {
					known = true
					paired++
				}
			}
			if !known {
				t.Errorf("%s: no alert is paired with this finding; judge it in package health:\n%s", name, finding)
			}
		}
	}
	if paired != len(expressions) {
		t.Errorf("%d findings for %d rows", paired, len(expressions))
	}
	for part, expr := range expressions {
		alert := regexp.MustCompile("expr: " + regexp.QuoteMeta(expr) + `\s+for: \w+\s+labels:\s+severity: critical`)
		if expr != clientOnly && !alert.MatchString(rules) {
			t.Errorf("%q: no critical alert on %s", part, expr)
		}
	}
	if !strings.Contains(rules, fmt.Sprintf("chronik_disk_total_bytes < %v\n", health.LowDisk)) {
		t.Error("ChronikDiskAlmostFull differs from health.LowDisk")
	}
}

func TestHangingTransactionIsShownOnce(t *testing.T) {
	for want, found := range map[Status][]HangingTransaction{Critical: {{TopicPartition: TopicPartition{"t", 0}}}, OK: nil} {
		f := healthyFacts()
		f.hanging = found
		f.nodes[0].health.Conditions = raised(health.TransactionHanging, health.OpenTransaction{}.Hanging("t-0"))
		r := diagnose(f)
		r.Relax()
		if r.Status != want || len(r.Findings) != 1 {
			t.Errorf("want %s, got %+v", want, r)
		}
	}
}

func TestOnlyLeadersListTransactionsThatMayHang(t *testing.T) {
	for _, role := range []extension.Role{extension.Leader, extension.Follower, extension.Mirror} {
		parts := []kmsg.DescribeProducersResponseTopicPartition{{
			ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{}, {CurrentTxnStartOffset: -1}}}}
		extension.SetRole(&parts[0].UnknownTags, role)
		own, mirrored, err := openIn(&kmsg.DescribeProducersResponse{Topics: []kmsg.DescribeProducersResponseTopic{{Partitions: parts}}})
		got := [...]bool{extension.Leader: len(own) == 1, extension.Follower: err != nil, extension.Mirror: len(mirrored) == 1}
		var want [len(got)]bool
		want[role] = true
		if got != want {
			t.Errorf("role %d: %v, %v, %v", role, own, mirrored, err)
		}
	}
}
