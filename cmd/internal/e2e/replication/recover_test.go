//go:build e2e

package replication

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// produceValues writes values to a topic, and returns the last record.
func produceValues(t *testing.T, addrs []string, topic string, values ...string) (last *kgo.Record) {
	t.Helper()
	cl := e2e.Client(t, addrs, kgo.DefaultProduceTopic(topic))
	defer cl.Close()
	for _, v := range values {
		last = kgo.StringRecord(v)
		if err := cl.ProduceSync(e2e.Within(t), last).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return last
}

func expectValues(t *testing.T, addrs []string, topic string, want ...string) {
	t.Helper()
	var got []string
	for _, r := range e2e.ReadAll(t, addrs, topic) {
		got = append(got, r.Value)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// awaitNotReady waits until /readyz fails with a text.
func awaitNotReady(t *testing.T, n *e2e.Node, text string) {
	t.Helper()
	e2e.Eventually(t, 30*time.Second, fmt.Sprintf("%q in /readyz of node %d", text, n.ID), func() error {
		resp, err := http.Get("http://" + n.MetricsAddr() + "/readyz")
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusOK || !strings.Contains(string(body), text) {
			err = fmt.Errorf("%s: %s", resp.Status, body)
		}
		return errors.Join(err, resp.Body.Close())
	})
}

// TestRecover loses two of three disks of a cluster that the first release wrote, and follows the manual.
func TestRecover(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.OpenReleaseData(t, e2e.Fixture{By: e2e.FirstRelease, Name: "three-nodes", Nodes: 3, Level: 1}, e2e.Binary(t))
	e2e.CreateTopic(t, c.Addrs(), "kept", 1, 3, map[string]*string{"min.insync.replicas": new("2")})
	before := produceValues(t, c.Addrs(), "kept", "a", "b")
	survivor, lost := c.Nodes[2], c.Nodes[:2]
	alone := &e2e.Cluster{Nodes: []*e2e.Node{survivor}}
	e2e.Eventually(t, 30*time.Second, "the records on the survivor", func() error {
		cl := e2e.Client(t, alone.Addrs())
		defer cl.Close()
		dirs, err := kadm.NewClient(cl).DescribeAllLogDirs(e2e.Within(t), kadm.TopicsSet{"kept": {0: {}}})
		if err == nil && (dirs[3].Size() == 0 || dirs[3].Size() < max(dirs[1].Size(), dirs[2].Size())) {
			err = errors.New("it lacks some")
		}
		return err
	})
	for _, n := range lost {
		n.Kill()
		if err := os.Rename(n.Dir, n.Dir+".old"); err != nil {
			t.Fatal(err)
		}
	}
	awaitNotReady(t, survivor, "chronik-server recover DIR")
	lost[1].Restart(t)
	awaitNotReady(t, survivor, "node 2 returned with an empty data directory")
	awaitNotReady(t, lost[1], "waiting to be admitted by node 3")
	lost[1].Kill()
	alone.Command(t, []string{"status"}, "chronik-server recover DIR")
	survivor.WaitLine(t, "chronik-server recover DIR", 30*time.Second)
	e2e.Refused(t, []string{"recover", survivor.Dir}, "stop its node first")

	survivor.Stopped(t)
	untouched := e2e.FingerprintDir(t, survivor.Dir)
	e2e.ServerCommand(t, "offsets from 2", "recover", survivor.Dir)
	e2e.ServerCommand(t, `"value":"b"`, "verify-log", survivor.Dir, "--dump", "kept-0", "--json")
	if e2e.FingerprintDir(t, survivor.Dir) != untouched {
		t.Error("the directory changed without --accept-data-loss")
	}
	e2e.ServerCommand(t, "now a cluster of one", "recover", survivor.Dir, "--accept-data-loss")
	e2e.ServerCommand(t, "nothing to recover", "recover", survivor.Dir, "--accept-data-loss")
	survivor.Restart(t)
	after := produceValues(t, alone.Addrs(), "kept", "c")
	if after.ProducerID <= before.ProducerID+1_000_000 {
		t.Errorf("producer id %d follows %d", after.ProducerID, before.ProducerID)
	}
	expectValues(t, alone.Addrs(), "kept", "a", "b", "c")
	if o, _ := offsetsOf(t, alone.Addrs(), "simple").Lookup("plain", 0); o.At != 4 {
		t.Errorf("committed offset: %+v", o)
	}
	transactional := e2e.Client(t, alone.Addrs(), kgo.TransactionalID("open"), kgo.DefaultProduceTopic("transactional"))
	e2e.WriteTransaction(t, transactional, "recovered", kgo.TryCommit)
	transactional.Close()
	if got := e2e.CommittedValues(t, alone.Addrs(), "transactional", "recovered"); len(got) != 4 {
		t.Errorf("committed values: %q", got)
	}

	for _, n := range lost { // together they are a majority of the old cluster
		if err := errors.Join(os.RemoveAll(n.Dir), os.Rename(n.Dir+".old", n.Dir)); err != nil {
			t.Fatal(err)
		}
		n.Restart(t)
	}
	for _, n := range lost {
		awaitNotReady(t, n, fmt.Sprintf("was rebuilt without node %d", n.ID))
		n.WaitLine(t, "rejecting client connections", 30*time.Second)
	}
	for _, n := range lost {
		n.Kill()
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range lost {
		n.Restart(t)
	}
	c.AwaitMetaVoters(t, 3)
	c.Command(t, []string{"set-replication-factor", "--all", "3"})
	survivor.Kill()
	rest := &e2e.Cluster{Nodes: lost}
	produceValues(t, rest.Addrs(), "kept", "d")
	expectValues(t, rest.Addrs(), "kept", "a", "b", "c", "d")
}

// TestUncleanElection loses one of two replicas of two partitions, while the metadata keep their majority. The
// cluster command revives one, Kafka's tool the other.
func TestUncleanElection(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	for _, topic := range []string{"ours", "theirs"} {
		e2e.CreateTopic(t, c.Addrs(), topic, 1, 2, nil)
		_, err := kadm.NewClient(cl).AlterPartitionAssignments(e2e.Within(t),
			kadm.AlterPartitionAssignmentsReq{topic: {0: {2, 3}}})
		if err != nil {
			t.Fatal(err)
		}
	}
	e2e.Eventually(t, 30*time.Second, "the reassignments", func() error {
		if s := statusOf(t, c); len(s.Reassignments) > 0 {
			return fmt.Errorf("%v", s.Reassignments)
		}
		return nil
	})
	produceValues(t, c.Addrs(), "ours", "a", "b")
	produceValues(t, c.Addrs(), "theirs", "a")
	c.Command(t, []string{"unclean-election", "--all", "--accept-data-loss"}, "no election needed")

	c.Nodes[2].Kill()
	rest := &e2e.Cluster{Nodes: c.Nodes[:2]}
	e2e.Eventually(t, 30*time.Second, "partitions without a leader", func() error {
		if s := statusOf(t, rest); s.Leaderless.Count != 2 || s.Quorum.Problem != "" {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	rest.Command(t, []string{"status"}, "cluster unclean-election")
	rest.Command(t, []string{"unclean-election"}, "ours-0", "theirs-0", "Nothing was changed")
	rest.RefusedCommand(t, []string{"unclean-election", "--accept-data-loss"}, "or --all")
	rest.Command(t, []string{"unclean-election", "--accept-data-loss", "ours-0"}, "ours-0: elected a leader")
	out, err := e2e.Java(t, time.Minute, "", "kafka-leader-election", "--bootstrap-server", rest.Bootstrap(),
		"--election-type", "unclean", "--topic", "theirs", "--partition", "0")
	if err != nil || !strings.Contains(out, "Successfully completed leader election (UNCLEAN)") {
		t.Fatalf("%v\n%s", err, out)
	}
	produceValues(t, rest.Addrs(), "ours", "c")
	expectValues(t, rest.Addrs(), "theirs", "a")

	rest.Command(t, []string{"remove-node", "3", "--force"})
	rest.AwaitInSync(t, "ours")
	rest.Command(t, []string{"transfer-leader", "ours-0", "1"})
	expectValues(t, rest.Addrs(), "ours", "a", "b", "c")
}
