package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// exits runs a line, and checks its exit code and the texts on standard error. It returns standard output.
func (s linkSide) exits(code int, line string, texts ...string) string {
	s.Helper()
	var stdout, stderr strings.Builder
	tree, app := commands(), newApp("none")
	args, err := tree.Respell(strings.Fields("chronik-server " + line + " --bootstrap-server " + s.addr))
	s.must(err)
	app.Commands = tree.Build(args...)
	app.Writer = &stdout
	app.ErrWriter = &stderr
	got, err := 0, app.Run(tree.FlagsFirst(args))
	if exit, ok := errors.AsType[*term.ExitError](err); ok {
		got = exit.Code
	} else if err != nil {
		got = term.ExitRefused
	}
	if got != code {
		s.Fatalf("%s: exit code %d, want %d: %v\n%s%s", line, got, code, err, &stdout, &stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stderr.String(), text) {
			s.Errorf("%s: standard error lacks %q:\n%s", line, text, &stderr)
		}
	}
	return stdout.String()
}

const atStart = applyYes + " --at-start --detailed-exitcode --prune"

func TestApplyTellsDriftFromFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.file("topics: [{name: a, partitions: 2}]")
	s.exits(1, applyDry)
	s.exits(3, applyDry+" --detailed-exitcode")
	s.exits(0, applyYes+" --detailed-exitcode")
	s.exits(0, applyDry+" --detailed-exitcode")
	s.file("topics: [{name: a, partitions: 1}, {name: b}]")
	s.exits(1, applyDry+" --detailed-exitcode")
}

func TestApplyMakesIrreversibleStepsLast(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.ok("topic create a --partitions 2")
	const refused = "topics: [{name: a, partitions: 3, configs: {min.compaction.lag.ms: 2, max.compaction.lag.ms: 1}}]"
	s.file(refused)
	s.fails(applyYes, "skipped, since it cannot be undone", "2 items failed")
	s.file("configs: {log.retention.ms: -1}\n" + refused) // now only the real run finds out
	s.fails(applyYes, "failed to update topic a (line 2): skipped", "made 1 of 3")
	for _, wrong := range []string{"partitions: 1", "replication_factor: 2", "partitions: 2000000000"} {
		s.file("topics: [{name: a, " + wrong + ", configs: {retention.ms: 1d}}]")
		s.fails(applyYes, "skipped, since it cannot be undone", "2 items failed")
	}
	s.file("topics: [{name: a, partitions: 2}]")
	s.ok(applyDry, "nothing to change")

	s.file("topics: [{name: a, partitions: 3, configs: {retention.ms: 1d}}, {name: b}]")
	out := s.expect(true, applyYes, "made 3 of 3")
	create := strings.Index(out, "create topic b")
	shorten := strings.Index(out, "retention.ms")
	grow := strings.Index(out, "partitions: 2")
	if create > shorten || shorten > grow {
		t.Error(out)
	}
}

// TestApplyPlansWhatTheRegistryDoes: the plan refuses a version exactly if the registry would.
func TestApplyPlansWhatTheRegistryDoes(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	record := func(name, fields string) string {
		return fmt.Sprintf(`{schema: '{"type": "record", "name": "%s", "fields": [%s]}'`, name, fields)
	}
	order := func(typ string) string { return record("O", `{"name": "id", "type": "`+typ+`"}`) + "}" }
	long := order("long")
	text := order("string")
	narrow := order("int")
	empty := record("O", "") + "}"
	optional := record("O", `{"name": "id", "type": "string", "default": ""}`) + "}"
	user := func(version int) string {
		return record("U", `{"name": "o", "type": "O"}`) + fmt.Sprintf(", references: [{name: O, subject: part@, version: %d}]}", version)
	}
	subject := func(name, level string, versions ...string) string {
		if level != "" {
			level = "compatibility: " + level + ", "
		}
		return "- {subject: '" + name + "@', " + level + "versions: [" + strings.Join(versions, ", ") + "]}\n"
	}
	parts := subject("part", "none", "{version: 1, "+long[1:], "{version: 2, "+text[1:], "{version: 3, "+order("double")[1:])
	for i, x := range []struct{ before, file, want string }{
		{subject("s", "", long), subject("s", "", long, text), "it is incompatible"},
		{"", subject("s", "", long, text), "incompatible with the version on line 2 at level BACKWARD"},
		{"", subject("s", "", narrow, long, narrow), ""},
		{subject("s", "", long), subject("s", "none", text), ""},
		{subject("s", "none", long), subject("s", "backward", text), "incompatible with version 1"},
		{subject("s", "", long), subject("s", "", empty, optional), ""},
		{subject("s", "", long), subject("s", "backward_transitive", empty, optional), "incompatible with version 1"},
		{"", parts + subject("s", "", user(1), user(2)), "incompatible with the version on line 3"},
		{"", parts + subject("s", "", user(1), user(3)), ""},
		{"", strings.ReplaceAll(parts+subject("s", "", user(1), user(2)), "subject: '", "subject: ':.c:"), "incompatible with the version on line 3"},
		{"", subject("s", "", user(1)), "has no version 1"},
		{"", subject("s", "", long, empty, long, optional), ""},
		{"", subject("part", "", "{version: 1, "+record("Other", "")[1:]+"}") + subject("s", "", user(1)), "invalid schema"},
		{subject("s", "", long), subject("s", "", text) + "schema_compatibility: none", ""},
		{subject("s", "", long), subject("s", "", text) + "schema_compatibility: full", "at level FULL"},
	} {
		write := func(text string) { s.file("schemas:\n" + strings.ReplaceAll(text, "@", fmt.Sprint(i))) }
		if x.before != "" {
			write(x.before)
			s.ok(applyYes)
		}
		write(x.file)
		if x.want == "" {
			s.exits(3, applyDry+" --detailed-exitcode")
			s.ok(applyYes)
		} else {
			s.fails(applyDry, "! cannot", x.want)
		}
	}
	s.ok("schema config s0 --mode READONLY")
	s.file("schemas:\n" + strings.ReplaceAll(subject("s", "", empty), "@", "0"))
	s.fails(applyDry, "in mode READONLY")
	s.ok("schema config s0 --mode READWRITE")
	s.ok(applyYes)
}

func TestApplyAtStartDeletesOnce(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	t.Setenv("PASSWORD", "first")
	s := linkSide{t, startNode(t)}
	const file = `configs: {log.retention.ms: 2d}
topics: [{name: a, configs: {retention.ms: 1d, max.message.bytes: 500}}, {name: b}]
users: [{name: app, password_env: PASSWORD}]
acls: []
quotas: []
...
`
	s.file(file)
	s.exits(3, atStart+" --dry-run") // records nothing
	s.exits(0, atStart, "warning: update configs: log.retention.ms: shorter retention")

	s.ok("topic alter a --config retention.ms=30d --config max.message.bytes=600")
	s.ok("topic alter b --config retention.ms=30d")
	s.ok("cluster config set log.retention.ms=30d log.retention.bytes=-1")
	s.ok("acl add --principal User:eve --operation read --topic a --deny")
	s.file("users: [{name: oncall, password_env: PASSWORD}]\nquotas: [{user: eve, values: {producer_byte_rate: 1}}]")
	s.ok(applyYes)
	t.Setenv("PASSWORD", "rotated")
	s.file(file)
	s.exits(3, atStart+" -o json", "will not update configs: the cluster has applied this file before",
		"held back 3 deletions; if the file is right, run: chronik-server apply -f cluster.yaml --prune --bootstrap-server "+s.addr)
	s.exits(0, applyYes+" --at-start", "will not update topic b")
	// Access is pruned at every start.
	s.ok("export", `log.retention.ms: "30d"`, `max.message.bytes: "500" retention.ms: "30d"`, "users: - name: app acls: [] quotas: []")

	s.file("# again\n" + file)
	s.exits(0, atStart)
	s.ok(applyDry+" --prune", "nothing to change")

	// A file counts as applied even if it was by hand, and changed nothing.
	s.file("# by hand\n" + file)
	s.ok(applyYes, "nothing to change")
	s.ok("topic alter a --config retention.ms=30d")
	if out := s.exits(3, atStart+" -o json"); !strings.Contains(out, `"status": "held"`) {
		t.Error(out)
	}
	s.ok(applyYes+" --prune", "made 1 of 1")
}

func TestApplyAtStartHoldsWhatHasFailed(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.ok("topic create a")
	s.ok("topic create b")
	s.ok("cluster config set log.cleaner.max.compaction.lag.ms=5")
	s.file("topics: [{name: a, configs: {retention.ms: 1d, min.compaction.lag.ms: 6}}, {name: b, configs: {retention.ms: 1d}}]\n...")
	s.exits(4, atStart, "later runs with --at-start will delete nothing", "run: chronik-server apply -f cluster.yaml --prune")
	s.ok("topic alter b --config retention.ms=30d")
	s.exits(1, atStart, "will not update topic a", "will not update topic b")
	s.ok("cluster config set log.cleaner.max.compaction.lag.ms=50")
	s.exits(3, atStart, "will not update topic a", "will not update topic b")
	s.ok(applyYes+" --prune", "made 2 of 2")
}

func TestApplyValidatesTheClusterConfigs(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.ok("topic create a --config retention.ms=30d --config max.message.bytes=500")
	s.file("configs: {log.retention.ms: 1d, log.cleaner.min.compaction.lag.ms: 6,\n" +
		"  log.cleaner.max.compaction.lag.ms: 5}\ntopics: [{name: a, configs: {retention.ms: 2d}}]")
	s.fails(applyDry, "! cannot update configs")
	s.fails(applyYes, "skipped, since it cannot be undone", "2 items failed")
	s.ok("export", `retention.ms: "30d"`)
}

func TestApplyAtStartKeepsAHaltOfCompaction(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.file("topics: [{name: a, configs: {cleanup.policy: compact, segment.ms: 1s}}]\n...")
	s.exits(0, atStart)
	s.ok("topic alter a --config segment.ms=365d --config min.cleanable.dirty.ratio=1")
	s.exits(3, atStart, "will not update topic a")
	s.ok("export", `min.cleanable.dirty.ratio: "1" segment.ms: "365d"`)
	s.ok(applyYes, "segments close sooner", "compaction runs sooner", "made 1 of 1") // it needs no --prune
}

func TestApplyWithRightsOnSomeTopics(t *testing.T) {
	t.Chdir(t.TempDir())
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Configs: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN", "authorizer.class.name": config.StandardAuthorizer,
		"super.users": "User:root", "listener.name.sasl_plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain." +
			`PlainLoginModule required user_root="pw" user_team="pw";`}})
	s := linkSide{T: t}
	s.must(err)
	defer c.Stop()
	s.addr = c.Addrs()[0]
	t.Setenv("CHRONIK_CLIENT_PASSWORD", "pw")
	const root, team = " --sasl-mechanism PLAIN --sasl-user root", " --sasl-mechanism PLAIN --sasl-user team"
	s.file("topics: [{name: other}]\nacls: [{principal: 'User:team', operations: all, topic: team, prefixed: true}]")
	s.ok(applyYes + root)
	s.file("topics: [{name: team}]\n...")
	s.ok(atStart+team, "links were not checked", "made 1 of 1")
	s.file("topics: [{name: team, configs: {retention.ms: 1d}}]\n...")
	s.exits(3, atStart+team, "since you lack AlterConfigs")
	s.ok(applyYes+team, "made 1 of 1")

	s.exits(1, "export"+team, "any topics that you may not describe are left out")
	s.ok("acl add --principal User:team --operation describe,describe-configs --cluster" + root)
	s.exits(0, "export"+team, "left out 1 topic that you may not describe: other")

	// The cluster's step is refused. The topic's was previewed only together with it.
	s.ok("topic create team-keys --config cleanup.policy=compact --config retention.ms=1h" + team)
	s.ok("topic create team-plain --config cleanup.policy=compact" + team)
	for _, retention := range []string{"1d", "30d"} {
		s.file("configs: {log.retention.ms: " + retention + "}\ntopics: [{name: team-keys, configs: {cleanup.policy: delete}}," +
			" {name: team-plain, configs: {cleanup.policy: delete}}]\n...")
		s.fails(applyYes+" --prune"+team, "cannot update configs", "3 items failed")
		s.ok("export"+root, `cleanup.policy: compact retention.ms: "1h" - name: team-plain partitions: 1 configs: cleanup.policy: compact users`)
	}
}

func TestApplyWarnsOfAPrincipalThatMatchesNobody(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.file("acls: [{principal: 'user:eve', operations: read, topic: a, deny: true}]")
	s.exits(0, applyYes+" -o json", `write "User:eve"`)
	s.ok(applyDry, `line 1: principal "user:eve" matches no client`)
}

func TestApplyShowsWhatItDeletes(t *testing.T) {
	t.Chdir(t.TempDir())
	s := linkSide{t, startNode(t)}
	s.ok("topic create a")
	s.send(s.client(), "a=1", "a=2", "a=3")
	for _, file := range []string{"topics: [{name: a, configs: {retention.bytes: 0}}]", "configs: {log.retention.bytes: 0}"} {
		s.file(file)
		if out := s.exits(1, applyDry+" -o json", "shorter retention", "3 records"); !strings.Contains(out, "3 records") {
			t.Error(out)
		}
	}
}

func TestApplyToAPrimaryAndItsStandby(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Chdir(t.TempDir())
	primary, standby := linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	primary.file("users: [{name: copied, password_env: PATH}]\nacls: [{principal: 'User:copied', operations: read, group: g}]\n" +
		"quotas: [{user: copied, values: {producer_byte_rate: 1000}}]")
	primary.ok(applyYes)
	standby.file("users: [{name: local, password_env: PATH}]\nacls: [{principal: 'User:local', operations: read, group: g}]\n" +
		"quotas: [{user: local, values: {producer_byte_rate: 1000}}]")
	standby.ok(applyYes)
	standby.ok("link create up --exclude own.* --source " + primary.addr)
	standby.await("acl list", "User:copied")
	standby.await("quota list", "copied")
	standby.ok("link pause up")

	standby.file("users: [{name: copied, password_env: HOME}]\nquotas: [{user: copied, values: {producer_byte_rate: 5}}]")
	standby.ok(applyDry, `user "copied" differs from the file, and is left to link up`, "nothing to change")
	standby.file("acls: [{principal: 'User:new', operations: read, group: g}]")
	standby.exits(1, applyDry, "stay if the source of link up revokes it")
	standby.file("users: []\nacls: []\nquotas: []\n...")
	standby.ok(applyYes+" --prune", `- delete ACL ALLOW "User:local"`, "keeping 1 ACL that link up has copied", "made 3 of 3")
	standby.ok("export", "name: copied", "User:copied", "user: copied")

	standby.file(`topics: [{name: orders}, {name: own}]
schemas:
  - {subject: id, versions: [{schema: '{"type": "fixed", "name": "Id", "size": 4}'}]}
  - {subject: orders-value, compatibility: full, versions: [{schema: '["Id"]', references: [{name: Id, subject: id}]}]}
  - {subject: own-value, compatibility: full}`)
	primary.ok(applyYes, "made 6 of 6")
	standby.ok(applyYes, "topic orders (line 1) is left to link up", `subject "id" (line 3)`, `subject "orders-value"`, "made 2 of 2")
	standby.ok("link resume up")
	standby.await("link status up", "orders")
	standby.await("schema get orders-value", "Id")
	standby.ok(applyDry, "topic orders is a mirror", "nothing to change")

	standby.ok("link promote up --yes")
	standby.ok("link pause up")
	standby.file("topics: [{name: later}]\nacls: []\n...")
	standby.ok(applyYes+" --prune", "+ create topic later", `- delete ACL ALLOW "User:copied"`)
}
