package main

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/acl"
)

func (s linkSide) omits(line string, texts ...string) {
	s.Helper()
	out := s.expect(true, line)
	for _, text := range texts {
		if strings.Contains(out, text) {
			s.Errorf("%s has %q:\n%s", line, text, out)
		}
	}
}

func TestTeamEntryIsExact(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	apply := func(text, options string, want ...string) {
		t.Helper()
		s.file(text + "\n...")
		s.ok(applyYes+options+asRoot, want...)
		s.ok(applyDry+options+asRoot, "nothing to change")
	}
	s.ok("cluster config set log.retention.ms=90d topic.rules.max.partitions=other.:7" + asRoot)
	s.ok("user group add chat dave" + asRoot)
	s.ok("quota set --user carol producer_byte_rate=7" + asRoot)
	s.ok("topic create pay.orders" + asRoot)
	const short = "teams:\n- {prefix: old., user_group: chat, role: writer}\n"
	apply(short+"- {prefix: pay., user_group: devs, role: owner}", "", "+ create team pay. + owner rights of Group:devs on pay.* (12 ACLs)")
	apply(short+`- prefix: pay.
  members: {owner: [alice], writer: [team], viewer: [bob, "Group:analysts"]}
  dead_letters: dlq.pay.
  subjects: [com.pay.]
  imports: [common/]
  rules: {max.partitions: [20, "dlq.pay.:5"], min.replicas: 1}
  quota: {producer_byte_rate: 1000000, consumer_byte_rate: 2000000}`, "",
		"~ update team pay.", `+ writer "team"`, "- owner rights of Group:devs", "max.partitions: add pay.:20", `quota of "alice"`,
		"+ Describe for Group:team:pay.:owner on common/* (1 ACL)")
	s.ok("topic describe pay.orders" + asTeam)
	s.omits("quota list"+asRoot, "bob")

	s.omits("export"+asRoot, "teams:")
	s.omits("export --teams"+asRoot, "principal", "team:pay.", "pay.:20", "user: alice")
	s.ok("acl add --principal Group:team:pay.:writer --operation read --topic extra. --prefixed" + asRoot)
	for _, options := range []string{"", " --teams", " --teams -o json"} {
		s.file(s.expect(true, "export"+options+asRoot))
		s.ok(applyDry+" --prune"+asRoot, "nothing to change")
	}

	const smaller = short + "- {prefix: pay., members: {owner: alice}, rules: {max.partitions: 30}, quota: {producer_byte_rate: 1000000}}"
	s.file(smaller)
	s.fails(applyYes+asRoot, "not truncated")
	s.file(smaller + "\n...")
	s.fails(applyDry+" -o json"+asRoot, `"kind": "ACL"`, `"team": "pay."`)
	apply(smaller, "", `- writer "team"`, "- viewer rights of Group:analysts", "remove dlq.pay.:5", "keep quotas that its entry lacks")
	s.fails("topic describe pay.orders" + asTeam)
	s.omits("acl list"+asRoot, "analysts", "common/", "com.pay.", "dlq.", "extra.")
	s.omits("export"+asRoot, "min.replicas")
	apply(short+"- {prefix: pay., members: {owner: alice}}", "", "keeps rules that its entry lacks", "keep quotas that its entry lacks")

	const none = "configs: {}\nquotas: []\nuser_groups: []\nteams: []"
	s.file(none)
	s.fails(applyYes+" --prune-only teams"+asRoot, "not truncated")
	s.file(none + "\n...")
	s.fails(applyYes+asRoot, "cannot delete team pay.: the file lacks it", "2 items failed")
	s.fails(applyYes+" --prune-only team"+asRoot, "unknown section")
	s.fails(applyYes+" --prune --prune-only="+asRoot, "prune-only")
	s.fails(applyYes+" --prune-only acls"+asRoot, "no section acls")
	apply(none, " --prune-only teams", "- delete team pay.", `- owner "alice"`,
		"ordinary configs: topic.rules.max.partitions=pay.:30", "keep their quotas: alice")
	s.ok("export"+asRoot, "90d", "other.:7,pay.:30", "name: chat", "carol", "acls: []")
}

func TestTeamRolesSuffice(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	become := func(role string) {
		s.file(`configs: {topic.rules.max.retention: "*:30d"}
topics: [{name: pay.orders}]
teams: [{prefix: pay., members: {` + role + `: team}, dead_letters: dlq.pay., subjects: pay/, imports: common/,
  rules: {max.retention: "pay.streams.:exempt"}}]` + "\n...")
		s.omits(applyYes+asRoot, "stateful", "no effect")
	}
	become("viewer")
	s.ok("group reset pay.viewer.report --topic pay.orders --to-start --yes" + asTeam)
	s.fails("group reset pay.app --topic pay.orders --to-start --yes"+asTeam, "AUTHORIZATION")

	become("streams")
	s.ok("topic create pay.streams.app-changelog --config cleanup.policy=compact" + asTeam)
	s.ok("topic delete pay.streams.app-changelog --yes" + asTeam)
	s.fails("topic delete pay.orders --yes"+asTeam, "AUTHORIZATION")
	s.fails("topic create pay.new"+asTeam, "AUTHORIZATION")

	writeFiles(t, map[string]string{"v1.proto": `syntax = "proto3"; message M {}`, "v2.proto": `syntax = "proto3"; message M {int32 a = 1;}`})
	for _, subject := range []string{"common/m.proto", "common/m", "secret/m.proto"} {
		s.ok("schema register " + subject + " v1.proto" + asRoot)
		s.expect(subject == "common/m.proto", "schema register "+subject+" v1.proto"+asTeam)
	}
	s.fails("schema register common/m.proto v2.proto"+asTeam, "WRITE")
	s.fails("schema register common/new.proto v1.proto"+asTeam, "WRITE")
	s.ok("schema register pay/m.proto v2.proto" + asTeam)

	become("owner")
	s.fails("topic create pay.table --config cleanup.policy=compact"+asTeam, "*:30d")
	s.ok("group setup-retries pay.jobs" + asTeam)
	s.ok("group dead-letters pay.jobs" + asTeam)
}

func TestPlanChecksTotalsAndOverlaps(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	s.ok("topic create pay.a orders" + asRoot)
	s.file(`teams:
- {prefix: pay, members: {}, rules: {max.partitions: 5}, subjects: ord}
- {prefix: payroll., user_group: hr, role: owner}
topics: [{name: pay.a, partitions: 2}, {name: pay.b, partitions: 3}, {name: pay.c, partitions: 2}, {name: pay.d}]
...`)
	s.fails(applyDry+asRoot, "+ create topic pay.b", "cannot create topic pay.c", "+ create topic pay.d", "cannot update topic pay.a",
		"would have 6 partitions", `WARNING: prefixes overlap: the rights of team pay on "pay" also cover "payroll."`, "delete these topics: orders")
	s.file(manyTeams(acl.MaxGroups+1, "owner: alice"))
	s.fails(applyDry+asRoot, `257 groups or teams for user "alice"`)

	const exempt = `; add "ship.streams.:exempt" to max.retention`
	const ship = `teams: [{prefix: ship., members: {streams: st, viewer: "group:x"}, rules: {max.retention: 90d}}]`
	s.applyWhole(ship, "", "WARNING: stateful", "ship.:90d"+exempt, `WARNING: member "group:x"`, `write "Group:x"`)
	s.applyWhole(`configs: {topic.rules.max.retention: "*:30d"}`, "", "*:30d"+exempt, "ship.:90d of team ship. has no effect")
	s.applyWhole(ship, "", "note: stateful", "has no effect")
	s.applyWhole(strings.Replace(ship, "90d", `"ship.streams.:1d"`, 1), "", `replace it with "ship.streams.:exempt"`)
}

func TestApplyShowsHowToRevert(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	s.ok("topic create a --config max.message.bytes=5000" + asRoot)
	s.file(`configs: {log.retention.ms: 90d}
topics: [{name: a}]
group_configs: [{name: g, configs: {share.retry.backoff.ms: 1s}}]
quotas: [{user: u, values: {producer_byte_rate: 5}}]`)
	s.warnings(applyYes+asRoot, "--delete log.retention.ms", "topic alter a --config max.message.bytes=5000",
		"--delete share.retry.backoff.ms", "producer_byte_rate=none")

	for i, prefix := range []string{"ship.", "z."} {
		s.file(fmt.Sprintf("configs: {log.retention.ms: 10%dd}\nteams: [{prefix: %s, members: {}, rules: {max.retention: 30d}}]\n...", i, prefix))
		out := s.warnings(applyYes+asRoot, "set log.retention.ms=", "omit the topic rules")
		if strings.Contains(out, "topic.rules") {
			t.Errorf("the revert replaces the rules of all teams:\n%s", out)
		}
	}
	s.warnings("cluster config set --delete topic.rules.max.retention --dry-run"+asRoot, "lose their rules: ship.:30d,z.:30d\n")
	s.warnings("cluster config set topic.rules.max.retention=ship.:9d"+asRoot, "lose their rules: z.:30d\n")
}

func manyTeams(n int, members string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "- {prefix: t%d., members: {%s}, rules: {max.partitions: 5}}\n", i, members)
	}
	return "teams:\n" + b.String() + "..."
}

func TestApplyRemovesMoreACLsThanOneRequestHolds(t *testing.T) {
	suite.Require(t, suite.Extended)
	s := startWithLogins(t)
	s.file(manyTeams(1001, ""))
	s.fails(applyDry+asRoot, "more than 1000 entries")
	s.file(manyTeams(1000, ""))
	s.ok(applyYes + asRoot)
	s.file("teams: []\n...")
	s.ok(applyYes+" --prune-only teams"+asRoot, "made 12000 of")
	s.ok("export"+asRoot, "acls: []")
}
