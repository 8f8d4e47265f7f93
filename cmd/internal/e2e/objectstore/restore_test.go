//go:build e2e

package objectstore

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
)

// TestRestore restores a node with the commands of the manual, and compares what the commands show.
func TestRestore(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := t.TempDir()
	keyFile, source := filepath.Join(dir, "key"), "file://"+filepath.Join(dir, "lost")
	settings := []string{"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2",
		"transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"group.share.heartbeat.interval.ms=100", "group.share.min.heartbeat.interval.ms=100"}
	keyless := e2e.ConfigFile(t, settings...)
	config := e2e.ConfigFile(t, append(settings, "backup.encryption.key.file="+keyFile)...)
	lost := e2e.StandaloneIn(t, filepath.Join(dir, "data"), "--config", config, "--object-store", source)
	c := e2e.CommandLine{T: t, Addrs: []string{lost.Addr}}
	c.Must(os.WriteFile(keyFile, []byte(strings.Repeat("k", 32)), 0o600))
	lost.Restart(t)
	survivor := fillCluster(c)
	want := describeCluster(c)
	if n := len(regexp.MustCompile(`(?m)^orders +0 +3 +3 +0 `).FindAllString(want, -1)); n != 3 {
		t.Fatalf("%d groups have committed their offsets:\n%s", n, want)
	}
	point := e2e.Decoded[admincall.RestorePoint](c, "backup create")
	c.Pipe("later\n", "topic produce orders")
	c.Run("backup create")
	t.Run("Topic", func(t *testing.T) {
		restoreOneTopic(e2e.CommandLine{T: t, Addrs: c.Addrs}, point, filepath.Join(dir, "lost"))
	})
	lost.Kill()
	c.Must(os.RemoveAll(lost.Dir))

	node := func(config, target string, flags ...string) *e2e.Node {
		return &e2e.Node{ID: 1, Addr: lost.Addr, Dir: lost.Dir, Args: slices.Concat(lost.Args[:len(lost.Args)-4],
			[]string{"--config", config, "--object-store", target, "--restore-from", source}, flags)}
	}
	refused := func(n *e2e.Node, message string) {
		t.Helper()
		if r := c.Exec("", e2e.Binary(t), n.Args...); r.Code == 0 || !strings.Contains(r.Stdout+r.Stderr, message) {
			t.Errorf("%q: %+v; expected %q", n.Args, r, message)
		}
	}
	target, files := "file://"+filepath.Join(dir, "restored"), listFiles(c, filepath.Join(dir, "lost"))
	refused(node(config, source), "new prefix")
	refused(node(config, source+"/inside"), "new prefix")
	refused(node(keyless, target), "backup key")
	refused(node(config, target, "--restore-at", "2001-01-01T00:00:00Z"), "no restore point at or before")
	n := node(config, target, "--restore-at", point.ID)
	n.Restart(t)
	n.WaitLine(t, "restore complete", time.Minute)
	if got := describeCluster(c); got != want {
		t.Errorf("got\n%s\nexpected\n%s", got, want)
	}
	if err := survivor.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("a producer of the lost cluster has committed its transaction")
	}
	c.Prints("", "topic consume pending --to-end")
	if after := listFiles(c, filepath.Join(dir, "lost")); !slices.Equal(files, after) {
		t.Errorf("the source has changed from %q to %q", files, after)
	}

	c.Pipe("new\n", "topic produce orders")
	n.Kill()
	c.Must(os.Rename(filepath.Join(dir, "lost"), filepath.Join(dir, "gone")))
	n.Restart(t)
	c.Prints("a\nb\nc\nnew\n", "topic consume orders --to-end")
	n.Kill()
	n.Damaged = true
	c.Must(os.RemoveAll(n.Dir))
	c.Must(os.Rename(filepath.Join(dir, "gone"), filepath.Join(dir, "lost")))
	refused(n, "is not empty") // it would go back to the old point
}

// fillCluster creates one of everything, and returns a producer with an open transaction.
func fillCluster(c e2e.CommandLine) *kgo.Client {
	c.Run("topic create orders --partitions 1 --config retention.ms=987654321")
	c.Run("topic create pending --partitions 1")
	c.Pipe("a\nb\nc\n", "topic produce orders")
	c.Run("user create alice")
	c.Run("acl add --principal User:alice --operation Read --topic orders")
	c.Run("quota set producer_byte_rate=123456 --user alice")
	admin := kadm.NewClient(c.Client())
	_, err := admin.AlterBrokerConfigs(c.Context(),
		[]kadm.AlterConfig{{Name: "message.max.bytes", Value: new("54321")}})
	c.Must(err)
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: 32, ResourceName: "share",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")}}}}
	_, err = alter.RequestWith(c.Context(), c.Client())
	c.Must(err)
	for i, opts := range [][]kgo.Opt{
		{kgo.ConsumerGroup("classic")},
		{kgo.ConsumerGroup("consumer"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())},
		{kgo.ShareGroup("share")},
	} {
		cl := e2e.Client(c, c.Addrs, append(opts, kgo.ConsumeTopics("orders"))...)
		for n := 0; n < 3; {
			n += len(cl.PollFetches(c.Context()).Records())
		}
		if i < 2 {
			c.Must(cl.CommitUncommittedOffsets(c.Context()))
		} else {
			cl.MarkAcks(kgo.AckAccept)
			c.Must(cl.FlushAcks(c.Context()))
		}
		cl.Close()
	}
	producer := c.Client(kgo.TransactionalID("survivor"), kgo.DefaultProduceTopic("pending"))
	c.Must(producer.BeginTransaction())
	c.Must(producer.ProduceSync(c.Context(), kgo.StringRecord("open")).FirstErr())
	return producer
}

// describeCluster returns what must survive a restore.
func describeCluster(c e2e.CommandLine) string {
	var all strings.Builder
	for _, line := range []string{"user list", "acl list", "quota list", "group list",
		"group describe classic", "group describe consumer", "group describe share",
		"topic consume orders --to-end -o json"} {
		r := c.Try("", line)
		fmt.Fprintf(&all, "%s\n%s%s", line, r.Stdout, r.Stderr)
	}
	admin := kadm.NewClient(c.Client())
	topics, err := admin.ListTopicsWithInternal(c.Context())
	c.Must(err)
	configs, err := admin.DescribeTopicConfigs(c.Context(), "orders")
	c.Must(err)
	for _, config := range configs[0].Configs {
		fmt.Fprintf(&all, "%s=%s ", config.Key, config.MaybeValue())
	}
	ids, err := admin.ListTransactions(c.Context(), nil, nil)
	fmt.Fprintln(&all, topics.Names(), topics["orders"].ID, ids.TransactionalIDs(), err)
	return all.String()
}

func listFiles(c e2e.CommandLine, dir string) (files []string) {
	c.Must(filepath.Walk(dir, func(name string, info os.FileInfo, err error) error {
		if err == nil {
			files = append(files, fmt.Sprint(name, info.Size(), info.ModTime()))
		}
		return err
	}))
	return files
}

func restoreOneTopic(c e2e.CommandLine, first admincall.RestorePoint, store string) {
	at := first.Time.Add(time.Nanosecond).Format(time.RFC3339Nano)
	c.Fails(2, "--as", "backup restore-topic orders")
	c.Fails(2, "--at", "backup restore-topic orders --as x --at yesterday")
	c.Fails(1, "already exists", "backup restore-topic orders --as pending")
	c.Fails(1, "internal", "backup restore-topic orders --as __share_group_state")
	c.Fails(1, "no restore point has the topic", "backup restore-topic nothing --as x")
	c.Run("backup restore-topic orders --as earlier --at", at)
	c.Prints("a\nb\nc\n", "topic consume earlier --to-end")
	c.Run("topic delete orders --yes")
	c.Run("backup restore-topic orders --as orders")
	c.Prints("a\nb\nc\nlater\n", "topic consume orders --to-end")

	c.Run("backup restore-topic pending --as ended")
	c.Pipe("after\n", "topic produce ended")
	c.Prints("after\n", "topic consume ended --to-end")

	packs, err := filepath.Glob(filepath.Join(store, "backups", "data", first.ID, "pack-*"))
	if err != nil || len(packs) != 1 {
		c.Fatal(packs, err)
	}
	c.Must(os.Rename(packs[0], packs[0]+"-away"))
	c.Fails(1, filepath.Base(packs[0]), "backup restore-topic orders --as damaged --at", first.ID)
	c.Fails(1, "does not exist", "topic describe damaged")
	c.Must(os.Rename(packs[0]+"-away", packs[0]))
}
