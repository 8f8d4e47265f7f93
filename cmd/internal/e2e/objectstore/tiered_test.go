//go:build e2e

package objectstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
	"chronik/wal/tier"
)

const (
	tieredTopic = "tiered"
	// tieredRecord makes a segment of 1 MiB hold one record, so that offsets count segments.
	tieredRecord = 600_000
)

// tieredCluster has three nodes and one tiered partition, which keeps four segments on the disks.
type tieredCluster struct {
	*e2e.Cluster
	t      *testing.T
	proxy  *e2e.S3Proxy
	bucket objectstore.Store
	cl     *kgo.Client
	adm    *kadm.Client
	end    int64
}

func startTieredCluster(t *testing.T) *tieredCluster {
	s3 := e2e.StartS3(t)
	c := &tieredCluster{t: t, proxy: s3.Proxy(t), bucket: s3.Open(t, s3.URL("tiered"))}
	c.Cluster = e2e.NewCluster(t, 3, "--object-store", s3.URL("tiered"), "--config", e2e.ConfigFile(t,
		"remote.log.manager.task.interval.ms=200", "object.store.sweep.interval.ms=200",
		"object.store.delete.delay.ms=200", "auto.leader.rebalance.enable=false"))
	for _, n := range c.Nodes {
		n.Env = c.proxy.Env()
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), tieredTopic, 1, 3, map[string]*string{"remote.storage.enable": new("true"),
		"segment.bytes": new("1048576"), "local.retention.bytes": new(fmt.Sprint(4 * tieredRecord))})
	c.cl = e2e.Client(t, c.Addrs(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	t.Cleanup(c.cl.Close)
	c.adm = kadm.NewClient(c.cl)
	return c
}

func tieredValue(offset int64) string {
	return strings.Repeat(fmt.Sprintf("%9d,", offset), tieredRecord/10)
}

func (c *tieredCluster) fillTo(end int64) {
	c.t.Helper()
	for ; c.end < end; c.end++ {
		r := &kgo.Record{Topic: tieredTopic, Value: []byte(tieredValue(c.end))}
		if err := c.cl.ProduceSync(e2e.Within(c.t), r).FirstErr(); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *tieredCluster) alter(pairs ...string) error {
	var changes []kadm.AlterConfig
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	r, err := c.adm.AlterTopicConfigs(e2e.Within(c.t), changes, tieredTopic)
	if err != nil {
		return err
	}
	return r[0].Err
}

// await waits until the log and its local part begin at offsets, and the bucket has a number of segments.
func (c *tieredCluster) await(start, local int64, objects int) {
	c.t.Helper()
	e2e.Eventually(c.t, 30*time.Second, "the offsets and the bucket", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		starts, err1 := c.adm.ListStartOffsets(ctx, tieredTopic)
		locals, err2 := c.adm.ListLocalLogStartOffsets(ctx, tieredTopic)
		segments, _, err3 := c.objects(ctx)
		got := [3]int64{starts[tieredTopic][0].Offset, locals[tieredTopic][0].Offset, int64(segments)}
		if want := [3]int64{start, local, int64(objects)}; got != want {
			return fmt.Errorf("start, local start and objects are %v, want %v", got, want)
		}
		return errors.Join(err1, err2, err3)
	})
}

func (c *tieredCluster) objects(ctx context.Context) (segments, all int, err error) {
	err = objectstore.Walk(ctx, c.bucket, tier.Prefix, func(o objectstore.Object) error {
		if k, ok := tier.ParseKey(o.Key); ok && k.Level == 0 {
			segments++
		}
		all++
		return nil
	})
	return segments, all, err
}

func (c *tieredCluster) readFrom(start int64) {
	c.t.Helper()
	seen := e2e.ReadAll(c.t, c.Addrs(), tieredTopic)
	for i, r := range seen {
		if want := start + int64(i); r.Offset != want || r.Value != tieredValue(want) {
			c.t.Fatalf("record %d has offset %d and begins with %.10q", want, r.Offset, r.Value)
		}
	}
	if int64(len(seen)) != c.end-start {
		c.t.Fatalf("%d records from offset %d to %d", len(seen), start, c.end)
	}
}

// wipe replaces a follower's disk, and returns how many bytes the node has read, from files and sockets, until it has
// the partition again.
func (c *tieredCluster) wipe() (read int64) {
	c.t.Helper()
	c.AwaitMetaVoters(c.t, 3)
	n := c.Follower(c.t, tieredTopic, 0)
	n.Kill()
	if err := os.RemoveAll(n.Dir); err != nil {
		c.t.Fatal(err)
	}
	n.Restart(c.t)
	e2e.Eventually(c.t, 30*time.Second, "the copy", func() error {
		dirs, err := c.adm.DescribeBrokerLogDirs(e2e.Within(c.t), int32(n.ID), nil)
		if size := dirs.Size(); err != nil || size < 4*tieredRecord {
			return fmt.Errorf("%d bytes (%v)", size, err)
		}
		return nil
	})
	c.AwaitInSync(c.t, tieredTopic)
	figures, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.Cmd.Process.Pid))
	if _, scanErr := fmt.Sscanf(string(figures), "rchar: %d", &read); err != nil || scanErr != nil {
		e2e.Unavailable(c.t, "no I/O accounting for processes")
	}
	return read
}

// TestTieredStorage follows a partition on a real S3 server from its first upload to its deletion.
func TestTieredStorage(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := startTieredCluster(t)
	for _, invalid := range []string{"cleanup.policy=compact", "retention.bytes=5", "remote.storage.enable=false"} {
		if err := c.alter(invalid); !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("%s: %v", invalid, err)
		}
	}

	c.fillTo(8)
	c.await(0, 4, 7)
	short := c.wipe()
	c.fillTo(80)
	c.await(0, 76, 79)
	long := c.wipe()
	t.Logf("a wiped node has read %d bytes with 8 segments of history, and %d with 80", short, long)
	// A short log may come whole from the leader's memory.
	if long < 4*tieredRecord || long > 8*tieredRecord {
		t.Error("a wiped node did not copy just the local part")
	}

	c.proxy.Down.Store(true)
	c.fillTo(90)
	leader := c.Leader(t, tieredTopic, 0)
	e2e.AwaitSeries(t, leader, `chronik_tier_copy_errors_total [1-9]`)
	e2e.AwaitSeries(t, leader, `chronik_tier_copy_lag_segments 10`)
	leader.Kill()
	leader.Restart(t)
	c.await(0, 76, 79) // segments stay until their objects can be read back
	c.proxy.Down.Store(false)
	c.await(0, 86, 89)
	c.readFrom(0)

	if _, err := c.adm.DeleteRecords(e2e.Within(t), kadm.Offsets{tieredTopic: {0: {At: 25}}}); err != nil {
		t.Fatal(err)
	}
	c.await(25, 86, 64)
	if err := c.alter(fmt.Sprint("retention.bytes=", 10*tieredRecord)); err != nil {
		t.Fatal(err)
	}
	c.await(80, 86, 9)
	c.readFrom(80)

	if err := c.alter("remote.storage.enable=false", "remote.log.delete.on.disable=true"); err != nil {
		t.Fatal(err)
	}
	c.await(86, 86, 0)
	if err := c.alter("remote.storage.enable=true"); err != nil {
		t.Fatal(err)
	}
	c.fillTo(93)
	c.await(86, 89, 6)
	c.readFrom(86)

	if _, err := c.adm.DeleteTopic(e2e.Within(t), tieredTopic); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, time.Minute, "an empty bucket", func() error {
		if _, all, err := c.objects(t.Context()); err != nil || all > 0 {
			return fmt.Errorf("%d objects (%v)", all, err)
		}
		return nil
	})
}
