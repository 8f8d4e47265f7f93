//go:build e2e

package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

func TestSecuredNeedsEveryNode(t *testing.T) {
	t.Parallel()
	safe := health.Port{Name: "A", Address: "0.0.0.0:1", Authenticates: true, Encrypts: true}
	open, local := health.Port{Name: "B", Address: ":2"}, health.Port{Name: "C", Address: "127.0.0.1:3"}
	for name, c := range map[string]struct {
		ports           []health.Port
		aclsOff, silent bool
		want            string
	}{
		"secured":        {ports: []health.Port{safe}, want: "{secured []}"},
		"silent node":    {ports: []health.Port{safe}, silent: true, want: "{unknown []}"},
		"no ACLs":        {ports: []health.Port{safe}, aclsOff: true, want: "{partial [ACLs are not enforced on node 2]}"},
		"second port":    {ports: []health.Port{safe, open}, silent: true, want: "{open [listener B needs no login on node 2]}"},
		"loopback":       {ports: []health.Port{local}, want: "{local [listener C needs no login on node 2]}"},
		"also loopback":  {ports: []health.Port{safe, local}, want: "{partial [listener C needs no login on node 2]}"},
		"peer port":      {ports: []health.Port{safe, {Address: ":4", Peer: true}}, want: "{open [the peer port needs no secret on node 2]}"},
		"login, but TCP": {ports: []health.Port{{Name: "D", Authenticates: true}}, want: "{partial [listener D is not encrypted on node 2]}"},
	} {
		reports := nodeReports{map[int32]*health.Report{2: {Ports: c.ports}}, map[int32]bool{2: c.aclsOff}, !c.silent}
		equal(t, name, fmt.Sprint(reports.security()), c.want)
	}
}

func TestOnlyCompletePointsCountAsVerified(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	status := func(all ...*health.Backup) backupStatus {
		reports := nodeReports{byNode: map[int32]*health.Report{}}
		for i, b := range all {
			reports.byNode[int32(i)] = &health.Report{Backup: b, ObjectStore: health.ObjectStore{URL: "file:///store"}}
		}
		return reports.backupStatus(now, 0)
	}
	equal(t, "no node answers", status().State, "unknown")
	equal(t, "the leader is silent", status(nil).State, "unknown")
	equal(t, "two leaders", status(&health.Backup{}, &health.Backup{}).State, "unknown")
	equal(t, "not listed", status(&health.Backup{Unknown: true}).State, "unknown")
	equal(t, "listed", status(&health.Backup{}).State, "none")
	equal(t, "new or older leader", status(&health.Backup{Newest: now}).State, "unverified")
	got := status(&health.Backup{Newest: now, Verifications: []health.Verification{{Point: "a", Passed: now},
		{Point: "b", Taken: now.Add(-time.Second), Passed: now}, {Point: "c", Passed: now, Partial: true}, {Point: "d", Problem: "lost"}}})
	equal(t, "verified", fmt.Sprint(got.Verified.Point, got.VerifiedAgeMs), "b1000")
}

func TestAnOldPassDoesNotHideBackupProblems(t *testing.T) {
	t.Parallel()
	taken := time.Unix(1000, 0)
	leader := &health.Report{Backup: &health.Backup{Interval: time.Hour, Newest: taken,
		Verifications: []health.Verification{{Point: "a", Taken: taken, Passed: taken}}}}
	reports := nodeReports{byNode: map[int32]*health.Report{1: leader}}
	const day = 24 * time.Hour
	equal(t, "stale after one missed round", reports.backupStatus(taken.Add(2*day), day).Stale, false)
	equal(t, "stale after two", reports.backupStatus(taken.Add(3*day), day).Stale, true)
	equal(t, "stale without verification", reports.backupStatus(taken.Add(day), 0).Stale, true)
	for kind, want := range map[health.Kind]string{health.BackupOverdue: "[bad]", health.BackupPartial: "[bad]",
		health.BackupCorrupt: "[bad]", health.BackupWithoutStore: "[bad]", health.ClusterLinkFailing: "[]",
		health.PrefixFenced: "[bad]", health.ObjectMissing: "[bad]", health.ObjectUnreadable: "[bad]", health.SweepBlocked: "[]"} {
		info := kind.Info()
		leader.Conditions = []health.ActiveKind{{Kind: info.Name, Check: info.Check, Severity: info.Severity,
			First: []health.Condition{{Problem: "bad"}}}}
		equal(t, kind.Info().Name, fmt.Sprint(reports.backupStatus(taken, day).Problems), want)
	}
	leader.Conditions, leader.Backup.Omitted = nil, []string{"users (1)"}
	equal(t, "no key", fmt.Sprint(reports.backupStatus(taken, day).Problems), "[the newest restore point lacks credentials: users (1)]")
	leader.Backup.Omitted, leader.ObjectStore.Problem = nil, "gone"
	reports.byNode[2] = &health.Report{ObjectStore: leader.ObjectStore}
	equal(t, "lost store", fmt.Sprint(reports.backupStatus(taken, day).Problems), "[object store: gone]")
}

func TestPagesOfAPlainNode(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":2}`)
	r.expect(200, "POST /topics/t/records", `{"value":{"text":"v"},"partition":1}`)
	r.says(200, "GET /backups", "", `"state":"no_store"`)
	r.says(200, "GET /safeguards", "", `"state":"local"`)
	r.says(200, "GET /nodes/1", "", `"supported_level":`)
	r.expect(404, "GET /nodes/2", "")
	r.expect(400, "GET /history?node=x", "")
	r.says(200, "GET /history?node=2", "", "history of node 2")
	largest := fetch[list[hostedPartition]](r, "GET /nodes/1/partitions?sort=-size_bytes", "").Items[0]
	equal(t, "largest partition", largest.Partition, 1)
	equal(t, "topic size", fetch[admin.Topic](r, "GET /topics/t?size=true", "").SizeBytes, largest.SizeBytes)
}

func TestAbortsOnlyTheListedTransaction(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	cl := r.client(credential{}, kgo.TransactionalID("x"))
	check(t, cl.BeginTransaction())
	check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	open := fetch[list[transactionRow]](r, "GET /transactions", "").Items[0]
	equal(t, "transaction", fmt.Sprint(open.ID, open.Partitions), "x[t-0]")
	body := func(started time.Time) string {
		return fmt.Sprintf(`{"id":"x","started":%q}`, started.Format(time.RFC3339Nano))
	}
	r.expect(400, "POST /transactions/abort", `{"id":"x"}`)
	r.says(409, "POST /transactions/abort", body(open.Started.Add(-time.Millisecond)), "has begun another one")
	r.expect(200, "POST /transactions/abort", body(*open.Started))
	poll(t, "the abort", func() bool { return fetch[list[transactionRow]](r, "GET /transactions", "").Total == 0 })
	equal(t, "the producer can commit", cl.EndTransaction(t.Context(), kgo.TryCommit) == nil, false)
}
