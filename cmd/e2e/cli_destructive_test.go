package e2e

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
)

// declaration is what a destructive command prints to standard error.
var declaration = regexp.MustCompile(`(?m)^about to .* in cluster \S+ at \S+\n`)

func TestDestructiveCommandsNameTheirCluster(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	a, b := commandLine{t, []string{StartStandalone(t).Addr}}, commandLine{t, []string{StartStandalone(t).Addr}}
	for _, c := range []commandLine{a, b} {
		c.run("topic create orders")
		c.pipe("kept\n", "topic produce orders")
	}
	a.fails(2, "invalid time", "topic trim orders --yes --before 0")
	for _, when := range []string{"0s", "0d", "2999-01-01"} {
		a.fails(2, "use --all", "topic trim orders --yes --before", when)
	}
	commandLine{t, []string{a.addrs[0], b.addrs[0]}}.fails(1, "different clusters", "topic delete orders --yes")
	forwarded := commandLine{t, []string{StartStandalone(t, "--advertised-addr", a.addrs[0]).Addr}}
	forwarded.fails(1, "leads to cluster", "cluster remove-node 1")
	forwarded.fails(1, "", "topic delete orders --yes")

	m, err := kadm.NewClient(b.client()).Metadata(within(t))
	b.must(err)
	b.run("user create app")
	file := configFile(t, "bootstrap.servers=PLAINTEXT://"+b.addrs[0])
	for _, step := range [][2]string{
		{"topic trim orders --all --yes", "delete 1 record of topic orders"},
		{"topic delete orders --yes", `delete topic "orders" and all its records`},
		{"user delete app", `delete user "app" and close their connections`},
	} {
		r := b.exec("", Binary(t), append(strings.Fields(step[0]), "--command-config", file)...)
		if r.code != 0 || r.stderr != "about to "+step[1]+" in cluster "+m.Cluster+" at "+b.addrs[0]+"\n" {
			t.Fatalf("%s: %+v", step[0], r)
		}
	}
	b.fails(1, "does not exist", "topic describe orders")
	a.prints("kept\n", "topic consume orders --to-end --command-config", file) // the flag overrides the file
}

func TestDeletionProtection(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	c := commandLine{t, []string{StartStandalone(t).Addr}}
	c.run("topic create other")
	c.run("topic create t --config deletion.protection=TRUE")
	c.pipe("kept\n", "topic produce t")
	c.fails(1, "deletion.protection=true", "topic delete other t --yes")
	c.fails(1, "deletion.protection=true", "topic trim t --all --yes")

	cl := c.client()
	adm := kadm.NewClient(cl)
	topics, err := adm.ListTopics(within(t))
	c.must(err)
	byID := kmsg.NewPtrDeleteTopicsRequest()
	byID.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: topics["t"].ID}}
	resp, err1 := byID.RequestWith(within(t), cl)
	byName, err2 := adm.DeleteTopics(within(t), "t", "other")
	trimmed, err3 := adm.DeleteRecords(within(t), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
	c.must(errors.Join(err1, err2, err3, byName["other"].Err))
	for i, err := range []error{kerr.ErrorForCode(resp.Topics[0].ErrorCode), byName["t"].Err, trimmed.Error()} {
		if !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("request %d: %v", i, err)
		}
	}
	c.prints("kept\n", "topic consume t --to-end")

	c.run("topic alter t --config deletion.protection=false")
	c.run("topic trim t --all --yes")
	c.run("topic delete t --yes")
}
