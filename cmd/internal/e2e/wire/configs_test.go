//go:build e2e

package wire

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// proof shows that a config changes what a node does: a function, or the name of another test, as DIRECTORY.TestName, where that
// needs a clock or replicas in hand.
type proof struct {
	elsewhere string
	run       func(t *testing.T)
}

// standalone runs a node with lines of a config file.
func standalone(t *testing.T, lines ...string) *kgo.Client {
	t.Helper()
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, lines...))
	cl := e2e.Client(t, []string{n.Addr}, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.AllowAutoTopicCreation(), kgo.RecordDeliveryTimeout(15*time.Second), kgo.UnknownTopicRetries(-1))
	t.Cleanup(cl.Close)
	return cl
}

// partitionsOf counts a topic's partitions.
func partitionsOf(t *testing.T, cl *kgo.Client, topic string) int {
	m, err := kadm.NewClient(cl).Metadata(e2e.Within(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	return len(m.Topics[topic].Partitions)
}

// join sends one JoinGroup and returns its error code.
func join(t *testing.T, cl *kgo.Client, group, member string, session int32) (int16, string, time.Duration) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = group, member, "consumer", session, 10_000
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name = "range"
	req.Protocols = append(req.Protocols, p)
	began := time.Now()
	var resp *kmsg.JoinGroupResponse
	e2e.Eventually(t, 30*time.Second, "a coordinator", func() (err error) {
		if resp, err = req.RequestWith(e2e.Within(t), cl); err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			began = time.Now()
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	})
	if resp.ErrorCode == kerr.MemberIDRequired.Code {
		return join(t, cl, group, resp.MemberID, session)
	}
	return resp.ErrorCode, resp.MemberID, time.Since(began)
}

var brokerProofs = map[string]proof{
	"auto.create.topics.enable": {run: func(t *testing.T) {
		if err := e2e.Put(t, standalone(t), "comes", 1); err != nil {
			t.Errorf("by default: %v", err)
		}
		cl := standalone(t, "auto.create.topics.enable=false")
		ctx, cancel := context.WithTimeout(e2e.Within(t), 3*time.Second)
		defer cancel()
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "comes-not", Value: []byte("x")}).FirstErr(); err == nil || partitionsOf(t, cl, "comes-not") > 0 {
			t.Errorf("a topic came from nothing: %v", err)
		}
	}},
	"num.partitions": {run: func(t *testing.T) {
		cl := standalone(t, "num.partitions=7")
		if err := e2e.Put(t, cl, "seven", 1); err != nil {
			t.Fatal(err)
		}
		if n := partitionsOf(t, cl, "seven"); n != 7 {
			t.Errorf("%d partitions", n)
		}
	}},
	"offsets.topic.num.partitions": {run: func(t *testing.T) {
		cl := standalone(t, "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0")
		join(t, cl, "g", "", 10_000)
		if n := partitionsOf(t, cl, "__consumer_offsets"); n != 3 {
			t.Errorf("%d partitions", n)
		}
	}},
	"offsets.topic.segment.bytes": {run: func(t *testing.T) {
		cl := standalone(t, "offsets.topic.segment.bytes=2097152", "offsets.topic.num.partitions=1")
		join(t, cl, "g", "", 10_000)
		rs, err := kadm.NewClient(cl).DescribeTopicConfigs(e2e.Within(t), "__consumer_offsets")
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range rs[0].Configs {
			if c.Key == "segment.bytes" && *c.Value != "2097152" { // what that does: TestRollBySize
				t.Errorf("segment.bytes is %s", *c.Value)
			}
		}
	}},
	"default.replication.factor": {run: func(t *testing.T) {
		c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "default.replication.factor=2", "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1"))
		cl := e2e.Client(t, c.Addrs(), kgo.AllowAutoTopicCreation())
		defer cl.Close()
		e2e.CreateTopic(t, c.Addrs(), "two", 1, -1, nil)
		join(t, cl, "g", "", 10_000)
		for topic, want := range map[string]int{"two": 2, "__consumer_offsets": 1} { // offsets.topic.replication.factor as well
			m, err := kadm.NewClient(cl).Metadata(e2e.Within(t), topic)
			if err != nil {
				t.Fatal(err)
			}
			if n := len(m.Topics[topic].Partitions[0].Replicas); n != want {
				t.Errorf("%s has %d replicas", topic, n)
			}
		}
	}},
	"fetch.max.bytes": {run: func(t *testing.T) {
		read := func(lines ...string) int {
			cl := standalone(t, lines...)
			for range 4 {
				if err := e2e.Put(t, cl, "big", 100_000); err != nil {
					t.Fatal(err)
				}
			}
			return len(fetchOnce(t, cl, "big", -1).Topics[0].Partitions[0].RecordBatches)
		}
		if all, some := read(), read("fetch.max.bytes=150000"); all < 400_000 || some > 250_000 || some == 0 {
			t.Errorf("%d bytes by default, %d with the limit", all, some)
		}
	}},
	"max.incremental.fetch.session.cache.slots": {run: func(t *testing.T) {
		session := func(lines ...string) int32 {
			cl := standalone(t, lines...)
			if err := e2e.Put(t, cl, "sessions", 1); err != nil {
				t.Fatal(err)
			}
			return fetchOnce(t, cl, "sessions", 0).SessionID
		}
		if by, without := session(), session("max.incremental.fetch.session.cache.slots=0"); by == 0 || without != 0 {
			t.Errorf("session %d by default, %d without slots", by, without)
		}
	}},
	"group.initial.rebalance.delay.ms": {run: func(t *testing.T) {
		if _, _, took := join(t, standalone(t, "group.initial.rebalance.delay.ms=0"), "g", "", 10_000); took >= 3*time.Second && suite.Timed(t) { // the default
			t.Errorf("without delay the first member waited %v", took)
		}
		if _, _, took := join(t, standalone(t, "group.initial.rebalance.delay.ms=1500"), "g", "", 10_000); took < time.Second {
			t.Errorf("the first member waited %v", took)
		}
	}},
	"group.min.session.timeout.ms": {run: func(t *testing.T) {
		code, _, _ := join(t, standalone(t), "g", "", 5000)
		e2e.Expect(t, "by default", code, kerr.InvalidSessionTimeout)
		code, _, _ = join(t, standalone(t, "group.min.session.timeout.ms=1000", "group.initial.rebalance.delay.ms=0"), "g", "", 5000)
		e2e.Expect(t, "with a lower limit", code, nil)
	}},
	"group.max.session.timeout.ms": {run: func(t *testing.T) {
		code, _, _ := join(t, standalone(t, "group.max.session.timeout.ms=7000"), "g", "", 8000)
		e2e.Expect(t, "above the limit", code, kerr.InvalidSessionTimeout)
	}},
	"group.max.size": {run: func(t *testing.T) {
		cl := standalone(t, "group.max.size=1", "group.initial.rebalance.delay.ms=0")
		code, _, _ := join(t, cl, "g", "", 10_000)
		e2e.Expect(t, "the first member", code, nil)
		code, _, _ = join(t, cl, "g", "", 10_000)
		e2e.Expect(t, "the second member", code, kerr.GroupMaxSizeReached)
	}},
	"offset.metadata.max.bytes": {run: func(t *testing.T) {
		cl := standalone(t, "offset.metadata.max.bytes=10")
		if err := e2e.Put(t, cl, "noted", 1); err != nil {
			t.Fatal(err)
		}
		commit := func(metadata string) error {
			var o kadm.Offsets
			o.Add(kadm.Offset{Topic: "noted", At: 1, LeaderEpoch: -1, Metadata: metadata})
			r, err := kadm.NewClient(cl).CommitOffsets(e2e.Within(t), "g", o)
			if err == nil {
				err = r.Error()
			}
			return err
		}
		e2e.Eventually(t, 30*time.Second, "a commit with ten bytes", func() error { return commit("ten bytes.") }) // the first call of a group here
		if err := commit("eleven bytes"); err != kerr.OffsetMetadataTooLarge {
			t.Errorf("more: %v", err)
		}
	}},
	"telemetry.max.bytes": {run: func(t *testing.T) {
		cl := standalone(t, "telemetry.max.bytes=10")
		e2e.Expect(t, "ten bytes, which are no metrics", e2e.Pushed(t, cl, 10), kerr.InvalidRecord)
		e2e.Expect(t, "eleven bytes", e2e.Pushed(t, cl, 11), kerr.TelemetryTooLarge)
	}},
	"socket.request.max.bytes": {run: func(t *testing.T) {
		n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, "socket.request.max.bytes=5000"))
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = c.Write(binary.BigEndian.AppendUint32(nil, 5001))
		_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := c.Read(make([]byte, 1)); err != io.EOF && !strings.Contains(fmt.Sprint(err), "reset") {
			t.Errorf("after a frame that is too large: %v", err)
		}
	}},
	"min.insync.replicas": {run: func(t *testing.T) {
		c := e2e.StartCluster(t, 3)
		cl := e2e.Client(t, c.Addrs(), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.RecordDeliveryTimeout(2*time.Second))
		defer cl.Close()
		three := "3"
		e2e.CreateTopic(t, c.Addrs(), "strict", 1, 3, map[string]*string{"min.insync.replicas": &three})
		// The client retries only once, and may ask a node that does not know the new leader yet.
		e2e.Eventually(t, 30*time.Second, "a write to three replicas", func() error { return e2e.Put(t, cl, "strict", 1) })
		c.Nodes[c.Leader(t, "strict", 0).ID%3].Kill()
		if err := e2e.Put(t, cl, "strict", 1); err == nil { // the code: TestMinInsyncReplicas of actors/replica
			t.Error("two replicas took what three should have")
		}
	}},
	"message.timestamp.after.max.ms": {run: func(t *testing.T) {
		cl := standalone(t, "log.message.timestamp.after.max.ms=100000")
		for ahead, good := range map[time.Duration]bool{30 * time.Second: true, 30 * time.Minute: false} {
			err := cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: "ahead", Value: []byte("x"), Timestamp: time.Now().Add(ahead)}).FirstErr()
			if (err == nil) != good {
				t.Errorf("%v ahead: %v", ahead, err)
			}
		}
	}},
	"segment.ms":    {run: func(t *testing.T) { rolls(t, "segment.ms", "1") }},
	"segment.bytes": {run: func(t *testing.T) { rolls(t, "segment.bytes", "1048576") }},

	"transaction.state.log.num.partitions":                        {run: transactionTopic},
	"transaction.max.timeout.ms":                                  {run: longestTransaction},
	"transaction.abort.timed.out.transaction.cleanup.interval.ms": {run: abandonedTransaction},
	"transactional.id.expiration.ms":                              {run: forgottenTransaction},
}

// fetchOnce reads partition 0 from its beginning, with a session epoch: 0 asks for a session, -1 does without.
func fetchOnce(t *testing.T, cl *kgo.Client, topic string, epoch int32) *kmsg.FetchResponse {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.MaxWaitMillis, req.SessionEpoch = 10<<20, 1000, epoch
	ft := kmsg.NewFetchRequestTopic()
	ft.Topic, ft.TopicID = topic, topicID(t, cl, topic)
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 10 << 20
	ft.Partitions = append(ft.Partitions, p)
	req.Topics = append(req.Topics, ft)
	resp, err := req.RequestWith(e2e.Within(t), cl)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func topicID(t *testing.T, cl *kgo.Client, topic string) [16]byte {
	m, err := kadm.NewClient(cl).Metadata(e2e.Within(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	return m.Topics[topic].ID
}

// rolls writes 3 MB into a topic with a config and expects several segments on disk; by default it is one.
func rolls(t *testing.T, name, value string) {
	n := e2e.StartStandalone(t)
	for _, topic := range []string{"one", "several"} {
		var configs map[string]*string
		if topic == "several" {
			configs = map[string]*string{name: &value}
		}
		e2e.CreateTopic(t, []string{n.Addr}, topic, 1, 1, configs)
		cl := e2e.Client(t, []string{n.Addr}, kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer cl.Close()
		segments := func() int {
			most := 0
			dirs, _ := filepath.Glob(filepath.Join(n.Dir, "segments", "*"))
			for _, d := range dirs {
				files, _ := filepath.Glob(filepath.Join(d, "*.idx"))
				most = max(most, len(files))
			}
			return most
		}
		for range 60 {
			if err := e2e.Put(t, cl, topic, 100_000); err != nil {
				t.Fatal(err)
			}
		}
		if configs == nil {
			if segments() > 1 {
				t.Errorf("%d segments by default", segments())
			}
			continue
		}
		e2e.Eventually(t, 20*time.Second, "several segments", func() error {
			if segments() < 2 {
				return e2e.Put(t, cl, topic, 100_000)
			}
			return nil
		})
		e2e.Eventually(t, 20*time.Second, "several segments on disk", func() error {
			if got := segments(); got < 2 {
				return fmt.Errorf("%d", got)
			}
			return nil
		})
	}
}

// TestConfigs checks that every config that is honoured has an effect that clients can see. A new config
// needs a new proof here.
func TestConfigs(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Alone(t)
	proofs := allProofs(t)
	for _, name := range config.Honoured() {
		p, ok := proofs[name]
		switch {
		case !ok:
			t.Errorf("%s is honoured and nothing shows it", name)
		case p.run != nil:
			t.Run(name, func(t *testing.T) {
				suite.Alone(t)
				p.run(t)
			})
		default:
			dir, test, _ := strings.Cut(p.elsewhere, ".")
			files, _ := filepath.Glob(filepath.Join(e2e.Root(), dir, "*_test.go"))
			found := false
			for _, f := range files {
				b, _ := os.ReadFile(f)
				found = found || strings.Contains(string(b), "func "+test+"(t *testing.T)")
			}
			if !found {
				t.Errorf("%s: there is no %s", name, p.elsewhere)
			}
		}
	}
	for name := range proofs {
		if !strings.Contains(" "+strings.Join(config.Honoured(), " ")+" ", " "+name+" ") {
			t.Errorf("%s is not honoured any more", name)
		}
	}
}

// TestBrokerDefaults checks that a broker config that is the default of a topic config is shown for every
// topic, with its source.
func TestBrokerDefaults(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	defaults := map[string]string{"log.retention.bytes": "123456789", "log.retention.ms": "77777777", "log.segment.bytes": "2097152", "log.roll.ms": "5555555",
		"message.max.bytes": "300000", "min.insync.replicas": "1", "compression.type": "lz4", "log.message.timestamp.type": "LogAppendTime",
		"log.message.timestamp.after.max.ms": "99999", "log.message.timestamp.before.max.ms": "88888888"}
	var lines []string
	for name, value := range defaults {
		lines = append(lines, name+"="+value)
	}
	cl := standalone(t, lines...)
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(e2e.Within(t), 1, 1, nil, "plain"); err != nil {
		t.Fatal(err)
	}
	rs, err := adm.DescribeTopicConfigs(e2e.Within(t), "plain")
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range defaults {
		topic, seen := config.TopicDefault(name), false
		for _, c := range rs[0].Configs {
			if c.Key != topic {
				continue
			}
			seen = true
			if *c.Value != value || c.Source != kmsg.ConfigSourceStaticBrokerConfig {
				t.Errorf("%s=%s: %s is %s from %v", name, value, topic, *c.Value, c.Source)
			}
		}
		if !seen {
			t.Errorf("%s: topics do not show %s", name, topic)
		}
	}
	// While it runs: the cluster's default moves, and topics follow.
	if _, err := adm.AlterBrokerConfigs(e2e.Within(t), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "message.max.bytes", Value: kadm.StringPtr("2000")}}); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, 20*time.Second, "message.max.bytes", func() error {
		if err := e2e.Put(t, cl, "plain", 5000); err == nil {
			return fmt.Errorf("5000 bytes were taken")
		}
		return nil
	})
}

// TestConfigFromPipe checks that the file given by --config may be a pipe, which can be read only once, as in
// a shell's process substitution.
func TestConfigFromPipe(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "bash")
	n := e2e.StartStandalone(t)
	n.Kill()
	n.Before = []string{"bash", "-c", `exec "$0" "$@" --config <(echo advertised-addr=piped.example)`}
	n.Restart(t)
	n.WaitLine(t, `advertised: piped\.example`, 10*time.Second)
}
