//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/protocol/kafka"
)

func TestFutureRecordLeavesTheLocalDisk(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs("local.retention.ms", "60000"))
	put := func(ahead time.Duration) {
		r.put(r.at(kafka.Timestamp(actortest.Epoch.Add(r.Now+ahead).UnixMilli()), nil, strings.Repeat("x", 1000)))
		r.end++
	}
	const year = 365 * 24 * time.Hour
	put(year)
	put(0)
	put(year)
	r.RunFor(50 * time.Second)
	equal(t, "the first local offset", r.firstLocal(r.leader()), 0)
	r.leader().Crash(1)
	r.Machines[0].Start()
	r.RunFor(20 * time.Second)
	equal(t, "the first local offset once a later record is old", r.firstLocal(r.leader()), 2)
	r.RunFor(2 * time.Minute)
	equal(t, "the first local offset at last", r.firstLocal(r.leader()), 3)
	r.check(r.leader())
	equal(t, "the log start", r.describe(r.leader()).LogStart, 0)
}
