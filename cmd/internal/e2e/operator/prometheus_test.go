//go:build e2e

package operator

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// monitoringFile returns one of the shipped files for Prometheus and Grafana.
func monitoringFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(e2e.Root(), "cmd", "chronik-server", "deploy", "monitoring", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func monitoringDir(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// prometheusServer is the address of a Prometheus that scrapes a test's cluster.
type prometheusServer string

// startPrometheus runs the shipped configuration with the cluster's addresses, and with shorter intervals.
func startPrometheus(t *testing.T, c *e2e.Cluster) prometheusServer {
	t.Helper()
	var targets []string
	for _, n := range c.Nodes {
		targets = append(targets, n.MetricsAddr())
	}
	config, list := monitoringFile(t, "prometheus.yml"), regexp.MustCompile(`targets: \[.*\]`)
	if n := strings.Count(config, "targets:"); n != 1 || !list.MatchString(config) {
		t.Fatal("prometheus.yml must have one list of targets, on one line")
	}
	config = list.ReplaceAllString(config, "targets: ["+strings.Join(targets, ", ")+"]")
	dir := monitoringDir(t, map[string]string{
		"prometheus.yml": strings.ReplaceAll(config, "_interval: 15s", "_interval: 1s"),
		"alerts.yml":     regexp.MustCompile(`for: 1m\b`).ReplaceAllString(monitoringFile(t, "alerts.yml"), "for: 1s"),
	})
	addr := fmt.Sprintf("127.0.0.1:%d", e2e.FreePorts(t, 1)[0])
	e2e.Start(t, "prometheus", dir, nil, "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--web.listen-address="+addr).WaitLine(t, "Server is ready", time.Minute)
	return prometheusServer(addr)
}

// hasData returns an error unless the query yields a number.
func (p prometheusServer) hasData(query string) error {
	r, err := e2e.Web.Get("http://" + string(p) + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	var answer struct {
		Error string
		Data  struct {
			Result []struct{ Value [2]json.RawMessage }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&answer); err != nil {
		return err
	}
	for _, series := range answer.Data.Result {
		if string(series.Value[1]) != `"NaN"` { // the quantile of an empty histogram
			return nil
		}
	}
	return fmt.Errorf("no data %s", answer.Error)
}

func (p prometheusServer) await(t *testing.T, queries ...string) {
	t.Helper()
	for _, q := range queries {
		e2e.Eventually(t, time.Minute, q, func() error { return p.hasData(q) })
	}
}

func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(monitoringFile(t, "dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "chronik", "$__rate_interval", "5m")
	for _, p := range dashboard.Panels {
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %q has no query", p.Title)
		}
		for _, target := range p.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return queries
}

// TestPrometheus lets a real Prometheus scrape a cluster with the shipped configuration, rules and dashboard.
func TestPrometheus(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "prometheus", "promtool")
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "metrics.kafka.exporter.enable=true",
		"offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0"))
	p := startPrometheus(t, c)
	e2e.CreateTopic(t, c.Addrs(), "orders", 3, 3, nil)
	e2e.CreateTopic(t, c.Addrs(), "traffic", 1, 3, nil)
	cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	for i := range int32(30) {
		r := &kgo.Record{Topic: "orders", Partition: i % 3, Value: []byte("order")}
		if err := cl.ProduceSync(e2e.Within(t), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const oddGroup = "a\r\n\"b\\\x1b}"
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 4, -1)
	offsets.AddOffset("orders", 1, 9, -1)
	admin := kadm.NewClient(cl)
	e2e.Eventually(t, time.Minute, "a commit", func() error { return admin.CommitAllOffsets(e2e.Within(t), oddGroup, offsets) })
	member := e2e.Client(t, c.Addrs(), kgo.ConsumerGroup("live"), kgo.ConsumeTopics("orders"))
	defer member.Close()
	if err := member.PollFetches(e2e.Within(t)).Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.CreateTopic(e2e.Within(t), 1, 3, nil, "orders"); err == nil {
		t.Fatal("the topic was created twice")
	}
	load := e2e.StartLoad(t, c.Addrs(), "traffic", 1, 20)

	group := strconv.Quote("a\\x0d\n\"b\\\\x1b}")
	p.await(t, `sum(up) == 3`,
		`chronik_group_topic_lag_records{topic="orders", group=`+group+`} == 7`,
		`chronik_request_errors_total{api="CreateTopics", code="TOPIC_ALREADY_EXISTS"} == 1`,
		`sum(chronik_topic_records_received_total{topic="orders"}) >= 30`,
		`count(chronik_topic_size_bytes{topic="orders"} > 30 * 61) == 3`,
		// Each of kafka_exporter's series comes from one node, under one instance.
		`sum(kafka_brokers{instance="chronik"}) == 3`, `count(kafka_broker_info) == 3`,
		`sum(kafka_topic_partitions{topic="orders"}) == 3`,
		`sum(kafka_topic_partition_current_offset{topic="orders"}) == 30`,
		`sum(kafka_topic_partition_in_sync_replica{topic="orders"}) == 9`,
		`kafka_consumergroup_lag{partition="0", consumergroup=`+group+`} == 6`,
		`kafka_consumergroup_members{consumergroup="live"} == 1`)
	p.await(t, dashboardQueries(t)...)
	// The faults of groups have series only while they last; see TestFaultsHaveAlerts in package group.
	rules := regexp.MustCompile(`expr: chronik_group_topic_\w+ > 0\n`).ReplaceAllString(monitoringFile(t, "alerts.yml"), "")
	p.await(t, regexp.MustCompile(`chronik_\w+`).FindAllString(rules, -1)...)
	load.Stop()
	for _, n := range c.Nodes {
		checkExposition(t, n)
	}

	p.await(t, `absent(ALERTS{alertname=~"ChronikNode.*"})`)
	c.Nodes[2].Kill()
	p.await(t, `ALERTS{alertname="ChronikNodeDown", alertstate="firing", instance="`+c.Nodes[2].MetricsAddr()+`"}`,
		`ALERTS{alertname="ChronikNodeUnreachable", alertstate="firing"}`)
}

// checkExposition checks a node's page with promtool. Names that others have chosen may break its conventions.
func checkExposition(t *testing.T, n *e2e.Node) {
	t.Helper()
	page, err := n.Get("/metrics")
	if err != nil {
		t.Fatal(err)
	}
	out, _ := e2e.Run(t, time.Minute, page+"\n", "promtool", "check", "metrics")
	foreign := regexp.MustCompile(`^(go|process|kafka)_\w+ `)
	for line := range strings.Lines(out) {
		if !foreign.MatchString(line) || strings.Contains(line, "no help text") {
			t.Errorf("node %d: promtool: %s", n.ID, line)
		}
	}
	if m := regexp.MustCompile(`# HELP \w+ Undocumented|# TYPE \w+ untyped`).FindString(page); m != "" {
		t.Errorf("node %d: %s", n.ID, m)
	}
}

// TestAlertRules evaluates the shipped rules on made-up series: each alert fires on its own fault and on no other.
func TestAlertRules(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "promtool")
	const bucket = "chronik_wal_commit_seconds_bucket"
	faults := map[string][]string{ // series, and their values in each minute
		"ChronikNodeDown":                  {`up{job="chronik"} 0x20`},
		"ChronikNodeUnreachable":           {"chronik_nodes_unreachable 1x20"},
		"ChronikNoMetadataLeader":          {"chronik_metadata_has_leader 0x20"},
		"ChronikPartitionsOffline":         {"chronik_partitions_offline 1x20"},
		"ChronikPartitionsUnderReplicated": {"chronik_partitions_under_replicated 1x20"},
		"ChronikDiskAlmostFull":            {"chronik_disk_free_bytes 9x20", "chronik_disk_total_bytes 100x20"},
		"ChronikDiskFillingUp":             {"chronik_disk_seconds_to_full 3600x20"},
		"ChronikCorruptData":               {"chronik_segments_damaged_total 0x10 1x10"},
		"ChronikMemoryLimitNear":           {"chronik_memory_used_bytes 95x20", "chronik_memory_limit_bytes 100x20"},
		"ChronikCriticalCondition":         {`chronik_conditions{severity="critical"} 1x20`},
		"ChronikWarningCondition":          {`chronik_conditions{severity="warning"} 1x20`},
		"ChronikRESTOutcomeUnknown":        {`chronik_rest_proxy_records_total{outcome="unknown"} 0x10 1x10`},
		"ChronikObjectStoresDiffer": {
			`chronik_object_store_url_hash{instance="a"} 0x20`, `chronik_object_store_url_hash{instance="b"} 7x20`},
		"ChronikSlowDisk": {
			bucket + `{le="0.5"} 0x20`, bucket + `{le="1"} 0+9x20`, bucket + `{le="+Inf"} 0+9x20`},
		"ChronikConsumerLag": {"chronik_group_topic_lag_seconds 700x20", "chronik_group_topic_lag_records 500x20"},

		"ChronikRecordsExpiredUnread":  {"chronik_group_topic_expired_records 1x20", `chronik_conditions{severity="warning",kind="group_records_expired"} 1x20`},
		"ChronikConsumerNearRetention": {"chronik_group_topic_expiring_records 1x20"},
		"ChronikGroupAlertsIncomplete": {`chronik_metrics_omitted{kind="group_expired"} 1x20`},
		"ChronikRecordsDiscarded":      {"chronik_group_topic_discarded_records 1x20"},
		"ChronikOffsetsExpiring":       {"chronik_group_topic_offset_expiring_partitions 1x20"},
		"ChronikPartitionsUnassigned":  {"chronik_group_topic_unassigned_partitions 1x20"},
		"ChronikPartitionsUncommitted": {"chronik_group_topic_uncommitted_partitions 1x20"},
		"ChronikOffsetsBeyondEnd":      {"chronik_group_topic_beyond_end_partitions 1x20"},
		"ChronikConsumerLagUnknown":    {"chronik_group_topic_unknown_partitions 1x20"},
	}
	rules := monitoringFile(t, "alerts.yml")
	tests := "rule_files: [alerts.yml]\ntests:\n"
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1) {
		tests += "- interval: 1m\n  input_series:\n"
		for _, input := range faults[m[1]] {
			series, values, _ := strings.Cut(input, " ")
			tests += fmt.Sprintf("  - {series: '%s', values: '%s'}\n", series, values)
		}
		tests += fmt.Sprintf(`  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: [{labels: '{alertname="%s"}', value: 1}]
`, m[1])
	}
	dir := monitoringDir(t, map[string]string{"alerts.yml": rules, "tests.yml": tests})
	if out, err := e2e.Run(t, time.Minute, "", "promtool", "test", "rules", filepath.Join(dir, "tests.yml")); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
