package budget

import (
	"fmt"
	"testing"
)

func TestPrefix(t *testing.T) {
	const uuid = "3f2a9c1e-7b44-4c1d-9a0e-5d6f7a8b9c0d"
	for name, want := range map[string]string{
		"billing": "billing", "": "", "orders-v2": "orders-v2", "k8s-sink-3-17280": "k8s-sink-", "worker17": "worker",
		"console-consumer-41237": "console-consumer-", "anonymous." + uuid: "anonymous.", "ci_x7k2mq": "ci_",
		"spark-kafka-source-" + uuid + "--1-driver-0": "spark-kafka-source-", uuid: NoPrefix, "abc12345-0": NoPrefix, "7": NoPrefix,
		"2027-billing": "2027-billing", "360-view-12": "360-view-",
	} {
		if got := Prefix(name); got != want {
			t.Errorf("%q has the prefix %q, want %q", name, got, want)
		}
	}
}

func TestOnlyTheCulpritIsRefused(t *testing.T) {
	const item, limit = 1 << 20, 100 << 20
	var m Meter
	flood := func(prefix func(int) string) (n int) {
		for ; m.AdmitPrefix("", prefix(n), item, limit, 2*limit); n++ {
			m.Add("", prefix(n), item)
		}
		return n
	}
	named := func(prefix string) func(int) string { return func(int) string { return prefix } }
	if n := flood(named("first")); n != 100 {
		t.Errorf("the first prefix gets %d %%", n)
	}
	m.Add("", "first", limit/2) // from a node that has failed
	if n := flood(named("second")); n != 25 {
		t.Errorf("the second prefix gets %d %%", n)
	}
	if _, prefix := m.Largest(); prefix != (Holder{"first", limit / 2 * 3}) {
		t.Errorf("the largest is %v", prefix)
	}
	flood(func(n int) string { return fmt.Sprint(n) })
	if m.Used() != 2*limit {
		t.Errorf("all prefixes together get %s", Size(m.Used()))
	}
}

func TestKindsBorrowButKeepTheirShares(t *testing.T) {
	var u Usage
	b := Budget{Bytes: 1 << 30}
	for _, step := range []struct {
		m    *Meter
		want int64
	}{{&u.TransactionalIDs, 120 << 20}, {&u.Producers, 80 << 20}, {&u.Groups, b.Groups()}} {
		if got := u.Limit(step.m, b); got != step.want {
			t.Errorf("limit %s, want %s", Size(got), Size(step.want))
		}
		step.m.Add("", "", step.want)
	}
}

func TestShrinkingLoanSparesOtherApplications(t *testing.T) {
	var u Usage
	b, ids := Budget{Bytes: 1 << 30}, &u.TransactionalIDs
	ids.Add("", "flink-", 2*u.Limit(ids, b)) // with those of a failed node
	u.Groups.Add("", "", b.Groups()+b.Producers())
	for prefix, want := range map[string]bool{"flink-": false, "payments": true} {
		if got := ids.AdmitPrefix("", prefix, 1000, u.Limit(ids, b), b.Ceiling()); got != want {
			t.Errorf("%s is admitted: %v", prefix, got)
		}
	}
}
