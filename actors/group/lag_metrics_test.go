package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func (l lagTest) expectLines(lines ...string) {
	l.t.Helper()
	text := l.metrics()
	for _, line := range lines {
		if !strings.Contains(text, line+"\n") {
			l.t.Errorf("missing %s in:\n%.2000s", line, text)
		}
	}
}

func TestLagInSeconds(t *testing.T) {
	l := newLagTest(t, 2)
	l.commit("a", "g\r", 2, 3)
	l.measure()
	l.Passed += time.Minute
	l.measure()
	l.expectLines(`chronik_group_topic_lag_records{group="g\\x0d",topic="t"} 14`,
		`chronik_group_topic_lag_seconds{group="g\\x0d",topic="t"} 60`)
	if strings.Contains(l.metrics(), "kafka_") {
		t.Error("kafka_exporter's series are served without the option")
	}
	l.commit("a", "g\r", 2, 10)
	l.measure()
	l.expectLines(`chronik_group_topic_lag_seconds{group="g\\x0d",topic="t"} 0`)
}

func TestLagUnderExporterNames(t *testing.T) {
	l := newLagTest(t, 2)
	l.enableExporter()
	l.commit("a", "g", 2, 3)
	l.Hand(l.monitor, &offsetsChanged{Key: lagKey{"a", "g"}, Members: 2})
	l.Hand(l.monitor, &offsetsChanged{Key: lagKey{"b", "no-offsets"}, Members: 1})
	l.measure()
	l.expectLines(`kafka_consumergroup_members{consumergroup="g"} 2`,
		`kafka_consumergroup_members{consumergroup="no-offsets"} 1`,
		`kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="1"} 3`,
		`kafka_consumergroup_lag{consumergroup="g",topic="t",partition="1"} 7`,
		`kafka_consumergroup_current_offset_sum{consumergroup="g",topic="t"} 6`,
		`kafka_consumergroup_lag_sum{consumergroup="g",topic="t"} 14`)
}

func TestEmptyGroupHasNoExporterSeries(t *testing.T) {
	l := newLagTest(t, 1)
	l.enableExporter()
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"a", "consumer"}})
	l.Hand(l.monitor, &membersChanged{Key: lagKey{"b", "share"}, Share: true})
	l.monitor.publish()
	if text := l.metrics(); strings.Contains(text, "kafka_consumergroup_members") {
		t.Error(text)
	}
}

func TestLagSeriesAreBounded(t *testing.T) {
	suite.Require(t, suite.Integration)
	l := newLagTest(t, 3)
	l.enableExporter()
	for i := range metric.MaxGroups + 4 {
		l.commit(fmt.Sprint(i), fmt.Sprint("g", i), 3, 9)
	}
	l.commit("z", "worst", 3, 0)
	l.measure()
	l.expectLines(`chronik_group_lag_records{group="worst"} 30`, `chronik_metrics_omitted{kind="group"} 5`,
		fmt.Sprintf(`chronik_metrics_omitted{kind="group_partition"} %d`, 3*metric.MaxGroups-metric.MaxPartitions))
	text := l.metrics()
	for family, want := range map[string]int{"chronik_group_lag_records{": metric.MaxGroups,
		"chronik_group_topic_lag_seconds{": metric.MaxGroups, "kafka_consumergroup_lag{": metric.MaxPartitions} {
		if n := strings.Count(text, family); n != want {
			t.Errorf("%d series of %s, want %d", n, family, want)
		}
	}
}

// TestLagHistoryAccuracy writes one record per measurement for a week, and compares every record's age with the truth.
func TestLagHistoryAccuracy(t *testing.T) {
	const steps = int(7 * 24 * time.Hour / lagEvery)
	var h lagHistory
	for i := range steps {
		h.add(kafka.Offset(i+1), time.Duration(i)*lagEvery)
	}
	if len(h) > maxLagSamples {
		t.Fatalf("%d samples", len(h))
	}
	now := time.Duration(steps) * lagEvery
	for i := range steps {
		got, truth := h.age(kafka.Offset(i), now), now-time.Duration(i)*lagEvery
		if got > truth || got < truth*3/4 {
			t.Fatalf("offset %d is %v old, reported as %v", i, truth, got)
		}
	}
}

func (l lagTest) enableExporter() {
	c := *l.Node.Config()
	c.ExporterMetrics = true
	l.Node.Config = func() *config.Broker { return &c }
}

func TestNoTotalsWhileAPartitionIsOffline(t *testing.T) {
	l := newLagTest(t, 2)
	l.enableExporter()
	l.commit("a", "g", 3, 3) // the third partition does not exist
	l.measure()
	l.expect(14)
	l.Node.View.Image().Topics["t"].Partitions[1].Group = 6
	l.Node.View.SetReplica(6, l.Node.View.Replica(5))
	l.measure()
	l.expectLines(`kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"} 7`)
	if text := l.metrics(); strings.Contains(text, "_lag_") {
		t.Errorf("a partial sum is served:\n%s", text)
	}
}
