package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/inprocess"
	"chronik/protocol/config"
	"chronik/protocol/extension"
)

const asRoot, asTeam = " --sasl-mechanism PLAIN --sasl-user root", " --sasl-mechanism PLAIN --sasl-user team"

// startSecuredTable starts a node with a table for topic t. The user team has all rights on the topics with that prefix.
func startSecuredTable(t *testing.T, name, value string) (linkSide, *inprocess.Cluster) {
	t.Chdir(t.TempDir())
	t.Setenv("CHRONIK_CLIENT_PASSWORD", "pw")
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Configs: map[string]string{name: value,
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN", "authorizer.class.name": config.StandardAuthorizer,
		"super.users": "User:root",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_root="pw" user_team="pw";`}})
	s := linkSide{T: t}
	s.must(err)
	t.Cleanup(c.Stop)
	s.addr = c.Addrs()[0]
	s.file("acls: [{principal: 'User:team', operations: all, topic: t, prefixed: true}]")
	s.ok(applyYes + asRoot)
	s.ok("topic create t --config iceberg.enable=true --config iceberg.commit.interval.ms=100" + asTeam)
	return s, c
}

func (s linkSide) teamClient() *kgo.Client {
	return s.client(kgo.SASL(plain.Auth{User: "team", Pass: "pw"}.AsMechanism()))
}

func TestTableShowsOnlyReadableSchemas(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, strict := range []bool{false, true} {
		s, _ := startSecuredTable(t, "iceberg.schema.acls.strict", fmt.Sprint(strict))
		team, rows := s.teamClient(), 0
		columns := func() (string, error) {
			list, err := extension.Do(t.Context(), team, admincall.TableColumns, admincall.TableColumnsRequest{Topic: "t"})
			return fmt.Sprint(list), err
		}
		expect := func(id rune, shown bool) {
			t.Helper()
			s.send(team, "t=\x00\x00\x00\x00"+string(id)+"\x02")
			rows++
			s.await("table list"+asRoot, fmt.Sprint("filling 0 ", rows))
			if got, err := columns(); err != nil || strings.Contains(got, fmt.Sprint("field", id)) != shown {
				t.Fatalf("strict=%v: the columns are %s, %v", strict, got, err)
			}
		}
		for i, subject := range []string{"t-value", "com.Secret"} {
			writeFiles(t, map[string]string{"s.avsc": fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"field%d","type":"int"}]}`, i+1)})
			s.ok("schema register " + subject + " s.avsc" + asRoot)
		}
		s.ok("schema delete t-value --yes" + asRoot)
		expect(1, true)
		expect(2, false)
		s.ok("acl add --principal User:engine --operation read --topic t" + asRoot)
		s.ok("acl add --principal User:team --operation describe --topic com.Secret" + asRoot)
		expect(2, !strict)
		s.ok("acl add --principal User:engine --operation describe --topic com.Secret" + asRoot)
		expect(2, true)

		s.ok("table list t"+asTeam, "lacks Describe")
		s.ok("acl add --principal User:team --operation read --topic t --deny" + asRoot)
		s.ok("table list t -o json"+asTeam, `"bad_row_reasons": []`)
		if _, err := columns(); !strings.Contains(fmt.Sprint(err), "needs READ") {
			t.Errorf("the columns without Read: %v", err)
		}
	}
}

func TestTableSubjectNeedsDescribe(t *testing.T) {
	suite.Require(t, suite.Integration)
	s, _ := startSecuredTable(t, "offsets.topic.num.partitions", "1")
	const subject = " --config iceberg.value.subject=secret-value"
	s.ok("topic create t-old --config iceberg.enable=true --config iceberg.table.name=named" + subject + asRoot)
	team := s.teamClient()
	s.send(team, "t-old=v")
	s.ok("topic delete t-old --yes" + asRoot)
	s.ok("acl add --principal User:team --operation alter,describe-configs --cluster" + asRoot)
	s.ok("acl add --principal User:team --operation read --group g" + asRoot)
	s.file("topics: [{name: t3, configs: {iceberg.value.subject: secret-value}}]")
	lines := []string{"table attach t --from t-old --yes", "topic create t2" + subject, "topic alter t" + subject, applyYes}
	for _, line := range append([]string{"backup restore-topic t --as t4" + subject}, lines...) {
		s.fails(line+asTeam, "needs Describe on the subject")
	}
	altered, err := kadm.NewClient(team).AlterTopicConfigsState(t.Context(),
		[]kadm.AlterConfig{{Name: config.TableSubject, Value: new("secret-value")}}, "t")
	if err != nil || !errors.Is(altered[0].Err, kerr.TopicAuthorizationFailed) {
		t.Errorf("AlterConfigs: %+v, %v", altered, err)
	}
	s.ok("topic create t-set" + subject + asRoot)
	altered, err = kadm.NewClient(team).AlterTopicConfigsState(t.Context(),
		[]kadm.AlterConfig{{Name: config.TableSubject, Value: new("secret-value")}, {Name: "retention.ms", Value: new("-1")}}, "t-set")
	if err != nil || altered[0].Err != nil {
		t.Errorf("AlterConfigs with the same subject: %+v, %v", altered, err)
	}
	heartbeat := kmsg.StreamsGroupHeartbeatRequest{Group: "g", Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{StateChangelogTopics: []kmsg.TopicInfo{{
			Topic: "t5", Configs: []kmsg.TopicInfoConfig{{Key: config.TableSubject, Value: "secret-value"}}}}}}}}
	if r, err := heartbeat.RequestWith(t.Context(), team.SeedBrokers()[0]); err != nil || r.ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("StreamsGroupHeartbeat: %+v, %v", r, err)
	}
	s.ok("acl add --principal User:team --operation describe --topic secret" + asRoot)
	for _, line := range lines {
		s.ok(line + asTeam)
	}
}

func TestTableCommandsAreAudited(t *testing.T) {
	suite.Require(t, suite.Integration)
	file := filepath.Join(t.TempDir(), "audit.log")
	s, c := startSecuredTable(t, "audit.log.file", file)
	s.must(s.teamClient().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("hush")}).FirstErr())
	s.await("table list"+asRoot, "filling 0 1")
	for _, line := range []string{"table erase t --key hush --yes", "table repair t --yes", "topic delete t --yes", "topic create t",
		"table attach t --yes"} {
		s.ok(line + asTeam)
	}
	s.fails("table publish --yes"+asTeam, "needs ALTER")
	s.fails("table publish t --replace --yes"+asRoot, "no outside catalog")
	s.must(c.StopNode(1))
	log, err := os.ReadFile(file)
	s.must(err)
	for _, event := range []string{`erase-rows.*dry_run=false keys=1"`, "repair-table", "attach-table.*dry_run=false", "publish-tables.*replace=true"} {
		if !regexp.MustCompile(event).Match(log) || strings.Contains(string(log), "hush") {
			t.Fatalf("want %s and no key in\n%s", event, log)
		}
	}
}
