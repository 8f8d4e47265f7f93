//go:build e2e

package objectstore

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
)

// tieredLog is a topic of one partition, most of which is only in the bucket.
type tieredLog struct {
	node       *e2e.Node
	proxy      *e2e.S3Proxy
	client     *kgo.Client
	written    []*kgo.Record // keys tell whether they were committed
	localStart int64
}

var tieredKey = regexp.MustCompile(`(committed|aborted)\d+`)

func TestReadingTieredTopic(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "kcat")
	l := &tieredLog{proxy: e2e.StartS3(t).Proxy(t)}
	l.node = e2e.StartTiered(t, &l.proxy.S3, "remote.log.manager.task.interval.ms=100", "remote.fetch.max.wait.ms=20",
		"offsets.topic.num.partitions=1", "group.share.min.heartbeat.interval.ms=200",
		"group.share.heartbeat.interval.ms=200")
	l.client = l.connect(t)
	l.write(t)
	t.Run("outage", l.outage)
	t.Run("missing object", l.missingObject)
	// The following readers find the cache empty, and get empty responses until a download has ended.
	cold := func(name string, latency time.Duration, test func(*testing.T)) {
		l.node.Kill()
		l.node.Restart(t)
		l.node.WaitLine(t, "object store available", time.Minute)
		l.proxy.Latency.Store(int64(latency))
		t.Run(name, test)
	}
	cold("command line", 800*time.Millisecond, l.commandLine)
	cold("console", 100*time.Millisecond, l.console)
	cold("share group", 50*time.Millisecond, l.shareGroup)
	cold("consumers", 50*time.Millisecond, l.consumers)
	t.Run("offsets", l.offsets)
}

func (l *tieredLog) connect(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	cl := e2e.Client(t, []string{l.node.Addr}, append(opts, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	t.Cleanup(cl.Close)
	return cl
}

// write leaves a transaction that begins in the first object and is aborted in the local segment, and others that are
// committed or aborted in between.
func (l *tieredLog) write(t *testing.T) {
	addrs := []string{l.node.Addr}
	e2e.CreateTopic(t, addrs, "tiered", 1, 1, e2e.TieredConfigs("segment.bytes", "1048576", "local.retention.bytes", "1"))
	e2e.CreateTopic(t, addrs, "local", 1, 1, nil)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(e2e.Put(t, l.client, "local", 10))
	began := time.Now().Add(-time.Hour).Truncate(time.Second)
	send := func(cl *kgo.Client, fate string, size int) {
		r := &kgo.Record{Topic: "tiered", Key: fmt.Append(nil, fate, len(l.written)), Value: make([]byte, size),
			Timestamp: began.Add(time.Duration(len(l.written)) * time.Second)}
		check(cl.ProduceSync(e2e.Within(t), r).FirstErr())
		l.written = append(l.written, r)
	}
	long := l.connect(t, kgo.TransactionalID("long"), kgo.TransactionTimeout(10*time.Minute))
	short := l.connect(t, kgo.TransactionalID("short"))
	check(long.BeginTransaction())
	for i := range 12 {
		send(l.client, "committed", 300<<10)
		send(long, "aborted", 10)
		check(short.BeginTransaction())
		send(short, []string{"committed", "aborted"}[i%2], 10)
		check(short.EndTransaction(e2e.Within(t), i%2 == 0))
	}
	check(long.EndTransaction(e2e.Within(t), kgo.TryAbort))
	send(l.client, "committed", 10)
	e2e.Eventually(t, time.Minute, "the deletion of three segments", func() error {
		l.localStart = l.offset(t, -4)
		if l.localStart < l.written[27].Offset {
			return fmt.Errorf("the local start is %d", l.localStart)
		}
		return nil
	})
}

func (l *tieredLog) offset(t *testing.T, timestamp int64) int64 {
	t.Helper()
	listed, err := kadm.NewClient(l.client).ListOffsetsAfterMilli(e2e.Within(t), timestamp, "tiered")
	if err != nil || listed.Error() != nil {
		t.Fatal(timestamp, err, listed.Error())
	}
	return listed["tiered"][0].Offset
}

// expect checks that keys are those from an offset on, of all records or the committed ones.
func (l *tieredLog) expect(t *testing.T, keys []string, from int64, committed bool) {
	t.Helper()
	var want []string
	for _, r := range l.written {
		if r.Offset >= from && (!committed || strings.HasPrefix(string(r.Key), "committed")) {
			want = append(want, string(r.Key))
		}
	}
	if !slices.Equal(keys, want) {
		t.Errorf("from offset %d: got %v, want %v", from, keys, want)
	}
}

// poll returns the keys up to that of the last record.
func (l *tieredLog) poll(t *testing.T, cl *kgo.Client) (keys []string) {
	t.Helper()
	for ctx := e2e.Within(t); !slices.Contains(keys, string(l.written[len(l.written)-1].Key)); {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %v: %v", keys, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { keys = append(keys, string(r.Key)) })
	}
	return keys
}

// fetchBoth sends one Fetch for the start of the tiered topic and the local one, which must be served.
func (l *tieredLog) fetchBoth(t *testing.T) (records int, err error) {
	t.Helper()
	topics, err := kadm.NewClient(l.client).ListTopics(e2e.Within(t))
	if err != nil {
		t.Fatal(err)
	}
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.SessionEpoch, p.PartitionMaxBytes = -1, 1<<20
	for _, name := range []string{"tiered", "local"} {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: topics[name].ID,
			Partitions: []kmsg.FetchRequestTopicPartition{p}})
	}
	resp, err := req.RequestWith(e2e.Within(t), l.client.Broker(l.node.ID))
	if err != nil || len(resp.Topics[1].Partitions[0].RecordBatches) == 0 {
		t.Fatalf("the local topic is not served: %+v, %v", resp, err)
	}
	tiered := resp.Topics[0].Partitions[0]
	return len(tiered.RecordBatches), kerr.ErrorForCode(tiered.ErrorCode)
}

func (l *tieredLog) awaitStorageError(t *testing.T, cause string) {
	e2e.Eventually(t, 2*time.Minute, "a retriable error", func() error {
		n, err := l.fetchBoth(t)
		if n > 0 || (err != nil && err != kerr.KafkaStorageError) {
			t.Fatalf("%d bytes, %v", n, err)
		}
		if err == nil || e2e.Metric(t, l.node, `chronik_remote_download_errors_total{cause="`+cause+`"}`) == 0 {
			return fmt.Errorf("the error is %v", err)
		}
		return nil
	})
}

func (l *tieredLog) outage(t *testing.T) {
	l.proxy.Down.Store(true)
	defer l.proxy.Down.Store(false)
	l.awaitStorageError(t, "unavailable")
}

func (l *tieredLog) missingObject(t *testing.T) {
	store := l.proxy.Open(t, l.proxy.URL("tiered"))
	page, err := store.List(t.Context(), objectstore.SegmentsDir, "")
	if err != nil {
		t.Fatal(err)
	}
	first := page.Objects[0]
	content, err := store.Get(t.Context(), first.Key, first.Size)
	if err == nil {
		err = store.Delete(t.Context(), first.Key)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.awaitStorageError(t, "missing")
	l.node.WaitLine(t, "cannot read tiered data.*"+first.Key+".*no such object", time.Minute)
	// A consumer that starts now waits for the object.
	cl := l.connect(t, kgo.ConsumeTopics("tiered"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.MetadataMinAge(100*time.Millisecond))
	if err := store.Put(t.Context(), first.Key, first.Size, strings.NewReader(string(content))); err != nil {
		t.Fatal(err)
	}
	l.expect(t, l.poll(t, cl), 0, false)
}

func (l *tieredLog) commandLine(t *testing.T) {
	out := e2e.CommandLine{T: t, Addrs: []string{l.node.Addr}}.Run("topic consume tiered --to-end -o json")
	l.expect(t, tieredKey.FindAllString(out, -1), 0, true)
}

func (l *tieredLog) console(t *testing.T) {
	body, err := l.node.Get("/api/v1/topics/tiered/records?from=start")
	var page struct{ Records []json.RawMessage }
	if err != nil || json.Unmarshal([]byte(body), &page) != nil || len(page.Records) < 3 {
		t.Fatalf("%.300s, %v", body, err)
	}
	for i, r := range page.Records {
		key, aborted := string(l.written[i].Key), strings.Contains(string(r), `"aborted"`)
		if tieredKey.FindString(string(r)) != key || strings.HasPrefix(key, "aborted") != aborted {
			t.Errorf("in place of %s: %.200s", key, r)
		}
	}
}

func (l *tieredLog) shareGroup(t *testing.T) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: "sharers", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "share.isolation.level", Value: new("read_committed")}}}}
	if resp, err := req.RequestWith(e2e.Within(t), l.client); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	l.expect(t, l.poll(t, l.connect(t, kgo.ShareGroup("sharers"), kgo.ConsumeTopics("tiered"),
		kgo.FetchMaxWait(200*time.Millisecond))), 0, true)
}

func (l *tieredLog) consumers(t *testing.T) {
	out, err := e2e.Run(t, time.Minute, "", "kcat", "-b", l.node.Addr, "-C", "-t", "tiered", "-o", "beginning", "-e", "-q",
		"-f", `%k\n`, "-X", "check.crcs=true", "-X", "isolation.level=read_committed")
	if err != nil {
		t.Fatal(err, out)
	}
	l.expect(t, e2e.Lines(out), 0, true)
	for _, from := range []int64{0, l.written[13].Offset, l.localStart - 2, l.localStart} {
		l.expect(t, l.poll(t, l.connect(t, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumePartitions(
			map[string]map[int32]kgo.Offset{"tiered": {0: kgo.NewOffset().At(from)}}))), from, true)
	}
}

func (l *tieredLog) offsets(t *testing.T) {
	first := l.written[1]
	for timestamp, want := range map[int64]int64{-2: 0, -4: l.localStart, -5: l.localStart - 1, -6: l.localStart,
		first.Timestamp.UnixMilli(): first.Offset} {
		if got := l.offset(t, timestamp); got != want {
			t.Errorf("ListOffsets(%d) is %d, want %d", timestamp, got, want)
		}
	}
}
