package main

import (
	"archive/zip"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/cmd/chronik-server/admin"
)

func (s linkSide) writeRecords(records ...*kgo.Record) {
	s.Helper()
	if err := s.client().ProduceSync(s.Context(), records...).FirstErr(); err != nil {
		s.Fatal(err)
	}
}

func TestSeveralTopicsAndUnits(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.fails("topic create a 3", "looks like a value")
	s.fails("topic create a --if-not-exists true", "looks like a value")
	s.fails("topic create a b/c d --partitions 1 --config retention.ms=7d", "created topic a", "created topic d", `"b/c"`)
	s.ok("topic create a empty --if-not-exists -o json", `[ { "name": "a"`, `"created": false`, `"created": true`)
	s.ok("topic describe a", "retention.ms topic 604800000")
	s.ok("topic alter a --config segment.bytes=1GiB -o json", `"value": "1073741824"`, `"readable": "1GiB"`)
	s.fails("topic alter a --config segment.bytes=1G", "unknown unit")
	s.ok("cluster config set log.retention.ms=36500d", "3153600000000")
	s.ok("topic describe a --search TOMBSTONES", "delete.retention.ms = 86400000 (1d) [default] How long tombstones")
	s.ok("topic describe a --search iceberg", "iceberg.enable = (not set)")
	s.ok("cluster config get --search no-such-word", "no config matches")
	s.ok("cluster config get --search log.retention.ms -o json", `"description"`)

	s.commit("a")
	day := func(n int) time.Time { return time.Date(2020, 1, n, 12, 0, 0, 0, time.UTC) }
	s.ok("topic alter d --config retention.ms=-1")
	s.writeRecords(&kgo.Record{Topic: "d", Value: []byte("x"), Timestamp: day(1)}, &kgo.Record{Topic: "d", Value: []byte("y"), Timestamp: day(3)})
	s.fails("topic list d absent empty -o json", `"records": 2`, `"records": 0`, `"absent" does not exist`)
	for _, c := range [][2]string{
		{"a d empty a --to-end", "a b c x y"}, {"a d --until-offset 1", "a x"}, {"a empty --until-offset 99", "a b c"},
		{"a --offset 3 --until-offset 4", ""}, {"a --offset 2 --until-offset 1", ""}, {"empty --until 1h", ""},
		{"a d --until 2020-01-03T12:00:00Z", "x"}, {"d --since 2020-01-02 --until 2999-01-01", "y"},
		{"a d --group g --until-offset 1", "a x"}, {"a d --group g --to-end", "b c y"},
	} {
		values := strings.Fields(s.expect(true, "topic consume "+c[0]))
		slices.Sort(values)
		if strings.Join(values, " ") != c[1] {
			t.Errorf("%s: got %q, want %s", c[0], values, c[1])
		}
	}
	s.fails("topic consume a absent --to-end", "does not exist")
}

func TestGroupOffsets(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create a b --partitions 1")
	s.commit("a")
	s.ok("group reset g --topic a --to-offset 2 --yes")
	s.ok("group reset g --shift-by 9223372036854775807 --dry-run", "a 0 2 4 0")
	s.ok("group reset g --shift-by -9223372036854775808 --dry-run", "a 0 2 0 4")
	s.ok("group reset g --shift-by -1 --yes", "a 0 2 1 3")
	s.fails("group reset g --shift-by 1 --topic b --yes", "has no offset")
	s.fails("group reset g --shift-by 1 --to-end --yes", "specify one of")
	s.fails("group reset h --to-group absent --yes", "does not exist")
	s.ok("group reset h --to-group g --yes", "a 0 - 1 3")
	s.ok("topic trim a --before-offset 2 --yes")
	s.ok("group reset h --to-group g --yes", "a 0 1 2 2")

	s.ok("group reset h --topic b --to-end --yes")
	s.fails("group delete-offsets h --yes", "specify --topic")
	s.fails("group delete-offsets h --topic a:0,1 --yes", "no offset in a-1")
	s.ok("group delete-offsets h --topic a --dry-run", "a 0 2 4")
	s.ok("group delete-offsets h --topic a --yes", "deleted 1 offset")
	s.fails("group delete-offsets h --topic a --yes", "has no offset")

	member := s.client(kgo.ConsumerGroup("h"), kgo.ConsumeTopics("a"), kgo.DisableAutoCommit())
	member.PollFetches(t.Context())
	s.ok("group reset h --shift-by 1 --dry-run", "nothing was changed")
	s.fails("group reset h --shift-by 1 --yes", "has members")
	s.fails("group reset h --to-group g --yes", "has members")
	s.ok("group reset g --to-group h --yes", "b 0 - 0 0")
	s.ok("group delete-offsets h --topic b --yes", "deleted 1 offset") // the member does not read b
	s.must(member.CommitUncommittedOffsets(t.Context()))
	s.fails("group delete-offsets h --topic a --yes", "keeps its offsets")

	err := admin.New(s.client()).Offsets.Reset(t.Context(), &admin.ResetPlan{Group: "queue", Type: "share",
		Changes: []admin.OffsetChange{{TopicPartition: admin.TopicPartition{Topic: "a"}, New: 2}}})
	s.must(err)
	s.ok("group reset queue --shift-by 1 --yes", "a 0 2 3 1")
	s.fails("group reset other --to-group queue --yes", "start and stop a consumer")
	s.fails("group delete-offsets queue --topic a:0 --yes", "whole topic")
	s.ok("group delete-offsets queue --topic a --yes", "deleted 1 offset")
	s.fails("group reset queue --shift-by 1 --yes", "has no offsets")
}

func TestMovePartition(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	s := linkSide{t, c.Addrs()[0]}
	s.ok("topic create a --partitions 1 --replication-factor 1")
	s.writeRecords(&kgo.Record{Topic: "a", Value: []byte("kept")})
	s.fails("cluster move-partition a-0 1,1", "more than once")
	s.fails("cluster move-partition a-0 1,2", "name as many nodes", "set-replication-factor a 2")
	s.fails("cluster move-partition a-0 9", "node 9 is not")
	s.fails("cluster move-partition a-1 1")
	to := "2"
	if strings.Contains(s.expect(true, "topic describe a -o json"), `"leader": 2`) {
		to = "3"
	}
	s.ok("cluster move-partition a-0 "+to, "1 of 1 leader")
	s.ok("topic consume a --to-end", "kept")
	s.ok("cluster unpin a -o json", `"changed": 1`)
	if err := c.StopNode(int(to[0] - '0')); err != nil {
		t.Fatal(err)
	}
	s.ok("topic list a -o json", `"records": -1`)
}

func TestSupportBundleHasNoSecrets(t *testing.T) {
	suite.Require(t, suite.Integration)
	configs := map[string]string{"offsets.topic.num.partitions": "1", "log.retention.ms": "123456789"}
	for _, name := range []string{"ssl.key.password", "ssl.keystore.password", "delegation.token.secret.key",
		"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret", "iceberg.catalog.token"} {
		configs[name] = "PLANTED-" + name
	}
	catalog := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(catalog.Close)
	configs["iceberg.catalog.uri"] = catalog.URL + "/PLANTED-path"
	configs["sasl.oauthbearer.token.endpoint.url"] = "https://user:PLANTED@never-dialed/?key=PLANTED"
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), HTTP: true, Configs: configs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	secured, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Configs: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:9092", "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms": "PLAIN", "listener.name.plaintext.plain.sasl.jaas.config": module + `user_u="PLANTED-login";`}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(secured.Stop)
	s, source := linkSide{t, c.Addrs()[0]}, linkSide{t, secured.Addrs()[0]}
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"password": "PLANTED-user-password",
		"login":  "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + module + `username="u" password="PLANTED-login";`,
		"s.json": `{"type": "object", "description": "PLANTED", "additionalProperties": false}`})
	source.ok("topic create mirrored --partitions 1 --command-config login")
	s.ok("link create k --source-config login --source " + source.addr + " --source-registry " +
		strings.Replace(c.URLs()[0], "://", "://u:PLANTED@", 1) + "/registry")
	s.ok("user create alice --password-file password")
	s.ok("topic create orders --partitions 1 --config retention.ms=7d --config confluent.schema.validation.context.name=PLANTED")
	s.ok("topic create checked --partitions 1 --config confluent.value.schema.validation=true --config schema.validation.level=payload")
	s.ok("schema register checked-value s.json")
	s.writeRecords(&kgo.Record{Topic: "orders", Key: []byte("PLANTED"), Value: []byte("PLANTED"),
		Headers: []kgo.RecordHeader{{Key: "PLANTED", Value: []byte("PLANTED")}}})
	refused := &kgo.Record{Topic: "checked", Value: []byte("\x00\x00\x00\x00\x01" + `{"PLANTED": "PLANTED"}`)}
	if s.client().ProduceSync(t.Context(), refused).FirstErr() == nil {
		t.Fatal("the invalid record was accepted")
	}
	s.ok("group reset billing --topic orders --to-start --yes")

	metrics := strings.TrimPrefix(c.URLs()[0], "http://")
	s.ok("cluster support-bundle b.zip -o json --metrics-server "+metrics, `"missing": []`)
	s.fails("cluster support-bundle b.zip", "exists")
	files := unzip(t, "b.zip")
	for name, want := range map[string]string{"manifest.json": "created", "versions.json": "Release", "doctor.json": "findings",
		"node-configs.json": "123456789", "topic-configs.json": "604800000", "topics.json": `"records": 1`, "cluster.json": "orders",
		"group-offsets.json": "billing", "links.json": source.addr, "metrics-" + strings.Replace(metrics, ":", "-", 1) + ".txt": "chronik_"} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q:\n%s", name, want, files[name])
		}
	}

	source.ok("cluster support-bundle c.zip --command-config login --metrics-server "+catalog.Listener.Addr().String(),
		"missing: metrics-", "404")
	if manifest := unzip(t, "c.zip")["manifest.json"]; !strings.Contains(manifest, "404 Not Found") {
		t.Error(manifest)
	}
}

// unzip fails the test for each secret in the archive.
func unzip(t *testing.T, name string) map[string]string {
	archive, err := zip.OpenReader(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	files := map[string]string{}
	for _, f := range archive.File {
		text, err := fs.ReadFile(archive, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		files[f.Name] = string(text)
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "PLANTED") {
				t.Errorf("%s has a secret: %s", f.Name, line)
			}
		}
	}
	return files
}

func TestWaitingRecordsAreCounted(t *testing.T) {
	s := linkSide{t, startNode(t)}
	s.fails("topic create later --config delivery.delay.ms=6m", `unknown unit "m"`)
	s.ok("topic create later --config delivery.delay.ms=60min")
	s.send(s.client(), "later=a", "later=b")
	s.ok("topic describe later", "2 not due yet")
	s.ok("topic trim later --all --yes", "kept 2 records not due yet")
	s.ok("topic alter later --config delivery.delay.ms=0")
	s.ok("topic consume later --from-beginning --max 2")
	s.ok("topic trim later --all --yes", "deleted 2 records")
}
