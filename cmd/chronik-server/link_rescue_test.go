package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schema"
	"chronik/protocol/schemaclient"
)

func (s linkSide) must(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s linkSide) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond))...)
	s.must(err)
	s.Cleanup(cl.Close)
	return cl
}

// begin opens a transaction with one record for each "TOPIC=VALUE".
func (s linkSide) begin(id string, records ...string) *kgo.Client {
	cl := s.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	s.must(cl.BeginTransaction())
	s.send(cl, records...)
	return cl
}

func (s linkSide) send(cl *kgo.Client, records ...string) {
	s.Helper()
	for _, r := range records {
		topic, value, _ := strings.Cut(r, "=")
		s.must(cl.ProduceSync(s.Context(), &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte(value)}).FirstErr())
	}
}

func (s linkSide) await(line, text string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	s.must(admin.Retry(ctx, 100*time.Millisecond, func() (bool, error) {
		out, err := runLine(commands(), line, "--bootstrap-server", s.addr)
		if strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return false, nil
		}
		return true, fmt.Errorf("%s lacks %q: %v\n%s", line, text, err, out)
	}))
}

// holds waits for the markers, which follow a commit's response.
func (s linkSide) holds(topic, values string) {
	s.Helper()
	line := "topic consume --to-end " + topic
	s.await(line, values)
	if got := strings.Join(strings.Fields(s.expect(true, line)), " "); got != values {
		s.Errorf("%s has %q, want %q", topic, got, values)
	}
}

func (s linkSide) records(topic string) (all []admin.Record) {
	s.Helper()
	s.must(admin.New(s.client()).Records.Consume(s.Context(), admin.Query{Topic: topic, From: admin.Start(), ToEnd: true}, func(rs []admin.Record) error {
		all = append(all, rs...)
		return nil
	}))
	return all
}

func (s linkSide) follow(step remedy.Remedy, options string, texts ...string) {
	s.Helper()
	s.ok(strings.Join(step.Command, " ")+" "+options, texts...)
}

// split makes a standby of next, and stops it from copying once it has what prepare writes.
func split(t *testing.T, topics []string, prepare func(old linkSide)) (old, next linkSide) {
	old, next = linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	for _, topic := range topics {
		old.ok("topic create " + topic)
	}
	prepare(old)
	next.ok("link create dr --source " + old.addr)
	next.ok("link status dr --wait 1m")
	return old, next
}

func (s linkSide) takeOver() {
	s.ok("link pause dr")
	s.ok("link promote dr --force --no-fence --yes")
}

func (s linkSide) rejoin(next linkSide, diverged ...string) {
	s.Helper()
	s.ok("link create dr --source " + next.addr)
	s.ok("link demote dr --yes") // takeOver looks like a drill
	for _, topic := range diverged {
		s.await("link status dr", topic+".diverged-1 has records")
	}
}

func TestRescueUsageErrors(t *testing.T) {
	server := "--bootstrap-server=" + startNode(t)
	for _, options := range []string{"", "--replay --export d", "--replay=false", "--export=", "--dry-run --overwrite", "--dry-run --topics="} {
		_, err := runLine(commands(), "link rescue dr "+options, server)
		if _, ok := errors.AsType[*term.UsageError](err); !ok {
			t.Errorf("%s: %v", options, err)
		}
	}
}

func TestRescueKeepsTransactionsWhole(t *testing.T) {
	suite.Require(t, suite.Extended)
	var marker, long, aborted *kgo.Client
	old, next := split(t, []string{"a --partitions 1", "b --partitions 1 --config cleanup.policy=compact", "c --partitions 1"}, func(old linkSide) {
		old.must(old.begin("marker", "a=copied", "c=copied").EndTransaction(t.Context(), kgo.TryCommit))
		marker, long, aborted = old.begin("marker", "a=m1", "b=m2"), old.begin("long", "a=l1"), old.begin("aborted", "a=never")
	})
	next.takeOver()
	old.send(long, "a=l2")
	old.send(old.client(), "a=plain")
	old.must(marker.EndTransaction(t.Context(), kgo.TryCommit), long.EndTransaction(t.Context(), kgo.TryCommit),
		aborted.EndTransaction(t.Context(), kgo.TryAbort), old.begin("aborted", "a=never").EndTransaction(t.Context(), kgo.TryAbort))
	next.send(next.client(), "a=new", "b=new")
	next.fails("link rescue dr --dry-run", "the old primary")
	old.rejoin(next, "a", "b")

	old.await("link status dr", remedy.RescueDiverged("dr", "a.diverged-1").Text)
	old.follow(remedy.PreviewRescue.With("dr"), "", "a.diverged-1 a 4 3 2", "b.diverged-1 b 1 1 1")
	old.ok("link rescue dr --dry-run --topics a", "not selected, or not yet set aside: b.diverged-1")
	old.fails("link rescue dr --replay --yes", "b.diverged-1: the target is compacted", "a.diverged-1: its transactions may include b.diverged-1")
	old.fails("link rescue dr --replay --overwrite", "add --yes")
	next.ok("topic alter b --config confluent.value.schema.validation=true")
	old.fails("link rescue dr --replay --overwrite --yes", "offset 0 to b-0", "no schema id")
	next.holds("a", "copied new")
	next.ok("topic alter b --config confluent.value.schema.validation=false")

	next.begin(admin.RescueLedger, "a=killed")
	old.follow(remedy.ReplayRescue.With("dr"), "--overwrite --yes", "replayed 5 records", "replaces any newer one")
	old.follow(remedy.ReplayRescue.With("dr"), "--yes", "replayed 0 records")
	next.holds("a", "copied new m1 l1 l2 plain")
	next.holds("b", "new m2")
	next.holds("c", "copied")

	old.ok("link switchover dr --yes")
	old.ok("link rescue dr --replay --yes", "replayed 0 records")
	old.follow(remedy.DeleteTopic.Losing("nothing", "a.diverged-1"), "--yes")
	old.holds("a", "copied new m1 l1 l2 plain")
}

func TestRescueIsExactAndResumes(t *testing.T) {
	suite.Require(t, suite.Integration)
	old, next := split(t, []string{"odd --partitions 2 --config message.timestamp.after.max.ms=9223372036854775807 --config retention.ms=-1",
		"large --partitions 1"}, func(linkSide) {})
	next.takeOver()
	for _, r := range []admin.Record{
		{Partition: new(int32(1)), Timestamp: new(int64(1_700_000_000_000_000)), Key: admin.Bytes{}, Value: admin.Bytes{0xff, 0, '\n'}},
		{Partition: new(int32(1)), Timestamp: new(int64(-1)), Headers: []admin.Header{{Key: admin.Bytes("h")}, {Key: admin.Bytes("h"), Value: admin.Bytes{}}}},
		{Partition: new(int32(1)), Timestamp: new(int64(0)), Key: admin.Bytes("\u2028é"), Value: admin.Bytes(`{"base64": "AA=="}`)},
	} {
		_, _, err := admin.New(old.client()).Records.ProduceParsed(t.Context(), "odd", r)
		old.must(err)
	}
	writer := old.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range 40 {
		old.send(writer, fmt.Sprint("large=", i, strings.Repeat("x", 500_000+i/39*200_000)))
	}
	old.rejoin(next, "odd", "large")
	want := old.records("odd.diverged-1")
	for i := range want {
		want[i].Topic = "odd"
	}

	dir := filepath.Join(t.TempDir(), "lost")
	old.follow(remedy.ExportRescue.With("dr", dir), "--topics odd", "exported 3 records")
	old.fails("link rescue dr --export "+dir, "new directory")
	file, err := os.ReadFile(filepath.Join(dir, "odd.diverged-1.json"))
	old.must(err)
	var exported []admin.Record
	for line := range bytes.Lines(file) {
		r, err := admin.ParseRecord(line, false, false)
		old.must(err)
		exported = append(exported, r)
	}
	if !reflect.DeepEqual(exported, want) {
		t.Errorf("exported %s, want %+v", file, want)
	}

	next.ok("topic alter large --config max.message.bytes=600000")
	old.fails("link rescue dr --replay --yes", "offset 39 to large-0", "MESSAGE_TOO_LARGE", "replayed 3 records")
	next.ok("topic alter large --config max.message.bytes=800000")
	old.ok("link rescue dr --replay --yes", "replayed 6 records")
	old.ok("link rescue dr --replay --yes", "replayed 0 records")
	if got := next.records("odd"); !reflect.DeepEqual(got, want) {
		t.Errorf("replayed %+v, want %+v", got, want)
	}
	large := next.records("large")
	for i, r := range large {
		if len(large) != 40 || !bytes.HasPrefix(r.Value, fmt.Append(nil, i, "x")) {
			t.Fatalf("record %d of %d begins with %.5s", i, len(large), r.Value)
		}
	}
}

func TestRescueOfAWholeTopic(t *testing.T) {
	suite.Require(t, suite.Extended)
	old, next := split(t, []string{"t --partitions 2"}, func(old linkSide) { old.send(old.client(), "t=first") })
	next.takeOver()
	old.must(old.client().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: 1, Value: []byte("second")}).FirstErr())
	next.ok("topic delete t --yes")
	next.ok("topic create t --partitions 1")
	old.ok("link create dr --source " + next.addr)
	old.ok("link demote dr --yes")
	old.await("link status dr", "t.diverged-1 has records")
	old.ok("link delete dr")
	old.fails("link rescue dr --replay --yes", "specify --source")
	old.fails("link rescue dr --replay --yes --source "+old.addr, "leads to cluster")
	old.fails("link rescue dr --replay --yes --source "+next.addr, "fewer partitions")
	_, err := admin.New(next.client()).Topics.AddPartitions(t.Context(), "t", 1)
	next.must(err)
	old.ok("link rescue dr --replay --yes --source "+next.addr, "replayed 2 records")
	next.holds("t --partition 0", "first")
	next.holds("t --partition 1", "second")
}

func TestRescueIncludesRecordsThatAreNotDue(t *testing.T) {
	suite.Require(t, suite.Extended)
	old, next := split(t, []string{"t --config delivery.delay.ms=3600000"}, func(old linkSide) { old.send(old.client(), "t=copied") })
	next.ok("link verify dr")
	next.takeOver()
	old.send(old.client(), "t=stranded")
	old.rejoin(next, "t")
	old.ok("link rescue dr --replay --yes", "replayed 1 record")
	next.must(admin.New(next.client()).Configs.AlterTopic(t.Context(), "t",
		admin.ConfigChange{Set: map[string]string{"delivery.delay.ms": "0"}}))
	next.holds("t", "copied stranded")
}

func TestRescueDuringADrillReachesThePrimary(t *testing.T) {
	suite.Require(t, suite.Extended)
	old, next := split(t, []string{"t --partitions 1"}, func(linkSide) {})
	next.takeOver()
	old.send(old.client(), "t=lost")
	old.rejoin(next, "t")
	old.await("link verify dr", "equal")
	old.ok("link promote dr --force --no-fence --yes")
	old.ok("link status dr -o json", `"drill": true`)
	old.ok("link rescue dr --replay --yes", "replayed 1 record")
	old.ok("link end-drill dr --yes")
	next.holds("t", "lost")
}

func (s linkSide) registry() *schemaclient.Client { return admin.New(s.client()).Schemas.Registry() }

// register adds an Avro record with one optional field, and returns the prefix of its payloads.
func (s linkSide) register(subject, name, field, fieldType string, refs ...schema.Reference) string {
	s.Helper()
	text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":%q,"type":["null",%q],"default":null}]}`, name, field, fieldType)
	got, err := s.registry().Register(s.Context(), subject, schema.Definition{Type: schema.Avro, Text: text, References: refs}, false)
	s.must(err)
	return string(schema.AppendPrefix(nil, schema.Avro, got.ID, nil))
}

func TestRescueCarriesSchemas(t *testing.T) {
	suite.Require(t, suite.Extended)
	const validated = " --partitions 1 --config confluent.value.schema.validation=true --config schema.validation.level=payload"
	subjects := []string{"t-value", ":.ctx:scoped-value", "header-value"}
	old, next := split(t, []string{"t" + validated, "scoped" + validated + " --config confluent.schema.validation.context.name=.ctx",
		"header" + validated, "nested --partitions 1", "not-diverged" + validated}, func(old linkSide) {
		for _, subject := range append(subjects, "part", "ahead") {
			old.register(subject, "R", "first", "int")
		}
	})
	next.await("schema list", "part")
	next.takeOver()
	for _, subject := range append(subjects, "part") {
		next.register(subject, "R", "theirs", "string")
	}
	writer := old.client()
	old.send(writer, "t="+old.register("t-value", "R", "ours", "int")+"\x02\x0e")
	old.send(writer, "scoped="+old.register(subjects[1], "R", "scoped", "int")+"\x02\x0e")
	old.send(writer, "not-diverged="+old.register("not-diverged-value", "R", "home", "int")+"\x02\x0e")
	old.register("part", "R", "inner", "int")
	old.send(writer, "nested="+old.register("nested-value", "N", "outer", "R", schema.Reference{Name: "R", Subject: "part", Version: 2})+"\x02\x02\x0e")
	old.register("ahead", "R", "unused", "int") // the new primary leaves this subject alone
	old.register("ahead", "R", "third", "int")
	old.send(writer, "nested="+old.register("com.example.A", "A", "a", "R", schema.Reference{Name: "R", Subject: "ahead", Version: 3})+"\x00")
	old.register("header-value", "R", "named", "int")
	named, err := old.registry().Version(t.Context(), "header-value", 2, false)
	old.must(err)
	guid, err := schema.ParseGUID(named.GUID)
	old.must(err, writer.ProduceSync(t.Context(), &kgo.Record{Topic: "header", Value: []byte("\x02\x0e"),
		Headers: []kgo.RecordHeader{{Key: schema.ValueHeader, Value: schema.AppendHeader(nil, schema.Avro, guid, nil)}}}).FirstErr())
	old.rejoin(next, "t", "scoped", "header", "nested", "not-diverged")
	old.await("schema list", "t.diverged")
	old.await("link status dr", "cannot be moved aside, since schema")

	dir := filepath.Join(t.TempDir(), "lost")
	old.ok("link rescue dr --export "+dir, remedy.RescueSchemas.With("dr").WithOptions("--bootstrap-server", old.addr).String())
	file, err := os.ReadFile(filepath.Join(dir, "nested.diverged-1.schemas"))
	var exported []struct{ Subject string }
	old.must(err, json.Unmarshal(file, &exported))
	if fmt.Sprint(exported) != "[{part} {nested-value} {ahead} {com.example.A}]" {
		t.Errorf("exported %s", file)
	}

	old.follow(remedy.RescueSchemas.With("dr"), "--topics t|nested --yes", "the target gets the schemas")
	next.holds("t", "")
	old.ok("link rescue dr --replay --yes", "replayed 6 records")
	if got, err := next.registry().Versions(t.Context(), "ahead", true); fmt.Sprint(got) != "[1 3 4]" {
		t.Errorf("versions %v, %v", got, err)
	}
	for topic, want := range map[string]string{"t": `"ours"`, "scoped": `"scoped"`, "header": `"named"`, "nested": `"inner"`} {
		next.await("topic consume --to-end --decode "+topic, want)
		old.await("topic consume --to-end --decode "+topic, want)
	}
	for _, subject := range append(subjects, "part") {
		latest, err := next.registry().Version(t.Context(), subject, schemaclient.Latest, false)
		if err != nil || latest.Version != 4 || !strings.Contains(latest.Text, "theirs") {
			t.Errorf("the latest version of %s: %+v, %v", subject, latest, err)
		}
		next.register(subject, "R", "later", "int")
	}
}
