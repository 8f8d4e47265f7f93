package actors_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/node/background"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestSilentTaskIsBehindUntilItMovesOrEnds(t *testing.T) {
	s := stage.New(t, 1)
	expect := func(when string, behind bool) {
		t.Helper()
		if r := s.Node.HealthReport(); r.Has(health.TaskBehind, "scrub") != behind || r.Tasks == nil {
			t.Errorf("%s: %+v", when, r)
		}
	}
	for done := range int64(2) {
		s.Node.ReportTask(background.ScrubTask, background.Progress{Done: done, Total: 9})
		expect("after progress", false)
		s.Passed += 10 * time.Minute
		expect("after silence", true)
	}
	s.Node.Tasks.End(background.ScrubTask)
	expect("after the end", false)
}

// healthyNode returns one of three brokers, which leads the metadata and t-0. The test may change the image.
func healthyNode(t *testing.T) (*stage.Stage, *cluster.Image) {
	s := stage.New(t, 7)
	s.Node.Config = config.Default
	s.Peers(1, 2, 3)
	im := s.Node.View.Image()
	topic := &cluster.Topic{Name: "t", Partitions: []*cluster.Partition{{Group: 7, Replicas: []kafka.NodeID{1, 2, 3}}}}
	im.Topics = map[string]*cluster.Topic{"t": topic}
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{7: {Topic: topic, Partition: topic.Partitions[0]}}
	for _, g := range []wal.GroupID{wal.MetaGroup, 7} {
		s.Node.View.SetLeader(g, &cluster.Leadership{Term: 1, Leader: 1})
	}
	s.Node.Health.DiskFree.Store(50)
	s.Node.Health.DiskTotal.Store(100)
	return s, im
}

func TestNodeRaisesWhatDoctorJudges(t *testing.T) {
	const day = 24 * time.Hour
	var s *stage.Stage
	var im *cluster.Image
	syncs := func(d time.Duration) {
		for range 64 {
			s.Node.Health.ObserveSync(d)
		}
	}
	valid := func(from, to time.Duration) {
		all := []health.Certificate{{NotBefore: s.Now().Add(from), NotAfter: s.Now().Add(to)}}
		s.Node.Health.Certificates.Store(new(func() []health.Certificate { return all }))
	}
	faults := map[health.Kind]func(){
		health.SyncSlow:               func() { syncs(51 * time.Millisecond) },
		health.SyncVerySlow:           func() { syncs(501 * time.Millisecond) },
		health.DiskLow:                func() { s.Node.Health.DiskFree.Store(9) },
		health.DiskVeryLow:            func() { s.Node.Health.DiskFree.Store(2) },
		health.CertificateDue:         func() { valid(-365*day, 29*day) },
		health.CertificateExpiring:    func() { valid(-365*day, -day) },
		health.CertificateNotYetValid: func() { valid(day, 365*day) },
		health.StoreUnavailable:       func() { s.Node.Health.ObjectStore.Store(&health.ObjectStore{Problem: "timeout", Outage: true}) },
		health.StoreUnusable:          func() { im.ObjectStore = &cluster.ObjectStore{URL: "s3://b"} },
		health.BackupFailing:          func() { s.Node.Health.Backup.Store(&health.Backup{Interval: day, Failures: 3}) },
		health.ReplicasTooFew:         func() { im.Topics["t"].Partitions[0].Replicas = []kafka.NodeID{1, 2} },
		health.AddressShared:          func() { im.Nodes[1].Host, im.Nodes[2].Host = "a", "a" },
	}
	for kind := range health.MemoryPressure {
		if kind.Measured() && faults[kind] == nil {
			t.Errorf("no case for %s", kind.Info().Name)
		}
	}
	for kind, plant := range faults {
		s, im = healthyNode(t)
		plant()
		s.Node.CheckHealth()
		for info, count := range s.Node.Health.Conditions.Counts() {
			if (count > 0) != (info == kind.Info()) {
				t.Errorf("planted %s, and got %d of %s", kind.Info().Name, count, info.Name)
			}
		}
		if got := s.Node.HealthReport().Conditions; kind.Measured() && len(got) > 0 {
			t.Errorf("doctor would show this twice: %+v", got)
		}
	}
}

func TestLeaderRaisesHangingTransactions(t *testing.T) {
	s, im := healthyNode(t)
	expect := func(when string, hangs bool) {
		t.Helper()
		if r := s.Node.HealthReport(); r.Has(health.TransactionHanging, "t-0") != hangs {
			t.Errorf("%s: %+v", when, r.Conditions)
		}
	}
	s.Node.Health.Transactions.Set(health.OpenTransaction{Group: 7, Since: s.Monotonic()})
	s.Passed += 16 * time.Minute
	expect("while its coordinator may abort it", false)
	s.Passed += time.Minute
	expect("later", true)
	im.Topics["t"].Mirror = &cluster.Mirror{State: cluster.Mirroring}
	expect("in a mirror", false)
	im.Topics["t"].Mirror = nil
	s.Node.View.SetLeader(7, &cluster.Leadership{Term: 2, Leader: 2})
	expect("on a follower", false)
}
