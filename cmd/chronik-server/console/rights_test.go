//go:build e2e

package console

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/sasl"
)

// addPrefixed adds ACLs that are written as "PERMISSION PRINCIPAL OPERATION TYPE PREFIX".
func (r *rig) addPrefixed(acls ...string) {
	r.t.Helper()
	for _, a := range acls {
		f := strings.Fields(a)
		r.expect(200, "POST /acls", fmt.Sprintf(`{"permission":%q,"principal":%q,"operation":%q,"resourceType":%q,"name":%q,`+
			`"patternType":"Prefixed","host":"*"}`, f[0], f[1], f[2], f[3], f[4]))
	}
}

func TestMemberSeesOnlyHerOwn(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	r.expect(200, "POST /user-groups/add", `{"group":"pay","users":["app"]}`)
	r.addPrefixed("Allow Group:pay Read Topic pay.", "Allow Group:pay Write Topic pay.", "Deny User:app Write Topic pay.audit",
		"Allow Group:pay DescribeConfigs Group pay.", "Allow Group:pay Describe Group pay.",
		"Allow Group:other Read Topic other.", "Deny User:* Write Topic other.")
	for _, team := range []string{"pay", "other"} {
		r.expect(200, "POST /topics", `{"name":"`+team+`.in","partitions":2}`)
		r.expect(200, "POST /topics/"+team+".in/records", `{"value":{"text":"v"}}`)
		r.expect(200, "POST /topics", `{"name":"dlq.`+team+`","partitions":1,"configs":{"errors.deadletterqueue.group.enable":"true"}}`)
		r.expect(200, "PATCH /group/configs?id="+team+".jobs", `{"set":{"errors.deadletterqueue.topic.name":"dlq.`+team+`"}}`)
	}
	r.expect(200, "PATCH /nodes/all/configs", `{"set":{"topic.rules.max.partitions":"pay.:10,pay.eu.:4,other.:20,*:99"}}`)
	for parts, limit := range map[string]int{`"user":null`: 1e6, `"user":"app","client-id":"bulk"`: 2e6, `"user":"other"`: 3e6,
		`"client-id":"other"`: 4e6} {
		r.expect(200, "PATCH /quotas", fmt.Sprintf(`{"parts":{%s},"set":{"producer_byte_rate":%d}}`, parts, limit))
	}

	app := r.as("app")
	for _, request := range []string{"GET /whoami", "GET /topics?sort=size_bytes", "GET /topics/pay.in/partitions"} {
		if body := app.expect(200, request, ""); strings.Contains(body, "other") || strings.Contains(body, "not allowed") {
			t.Errorf("%s: %s", request, body)
		}
	}
	client := admin.New(r.client(credential{user: "app", secret: "app-password", mechanism: sasl.Plain}))
	usage, err := client.Topics.Usage(t.Context(), []string{"other.in", "pay.in", "pay.in", "pay.missing"})
	check(t, err)
	equal(t, "usage", fmt.Sprint(len(usage.Sizes()), len(usage[1].Received), usage[1].Received["pay.in"] > 0), "2 1 true")
	usage, err = client.Topics.Usage(t.Context(), []string{"pay.in"}, 7, 1)
	check(t, err)
	equal(t, "sizes of one page", len(usage.Sizes()), 1)
	equal(t, "size is known", fetch[list[partitionRow]](app, "GET /topics/pay.in/partitions", "").Items[1].SizeBytes >= 0, true)
	const partly = "only the groups that you may describe"
	app.says(200, "GET /topics/pay.in/deletion", "", partly)
	equal(t, "caveat for an administrator", strings.Contains(r.expect(200, "GET /topics/pay.in/deletion", ""), partly), false)

	me := fetch[ownProfile](app, "GET /whoami", "")
	equal(t, "rights", fmt.Sprint(me.Rights[:2]),
		"[{ALLOW [READ WRITE] TOPIC PREFIXED pay. Group:pay *} {DENY [WRITE] TOPIC PREFIXED pay.audit User:app *}]")
	equal(t, "rules", strings.ReplaceAll(fmt.Sprint(me.Rules), "topic.rules.max.partitions ", ""), "[{pay. 10 2} {pay.eu. 4 0} { 99 -1}]")
	equal(t, "quotas", fmt.Sprint(len(me.Quotas), me.Quotas[0].Limit, me.Quotas[1].Limit), "2 1e+06 2e+06")
	equal(t, "letters in a hidden topic", fmt.Sprint(me.DeadLetters), "[{pay.jobs dlq.pay -1 <nil>}]")
	equal(t, "operations", fmt.Sprint(fetch[allowedOperations](app, "GET /rights?subject=pay.audit-value&group=x", "")),
		"{[] [READ DESCRIBE] [] [READ WRITE DESCRIBE] [DESCRIBE DESCRIBE_CONFIGS] []}")

	equal(t, "denials", fetch[list[denialRow]](r, "GET /denials", "").Total, 0)
	equal(t, "ACLs of the user", fetch[aclList](r, "GET /acls?user=app", "").Total, 6)
	app.expect(403, "GET /topics/other.in", "")
	equal(t, "own denials", fetch[list[denialRow]](app, "GET /denials?own=true", "").Total, 1)
}

func TestOverviewOfAMemberRecordsNoDenial(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := startWithUsers(t)
	r.addPrefixed("Allow User:app Read Topic t")
	r.as("app").expect(200, "GET /overview", "")
	equal(t, "denials", fetch[list[denialRow]](r, "GET /denials", "").Total, 0)
}

func TestOptionalRequestsRecordNoDenials(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := startWithUsers(t)
	r.addPrefixed("Allow User:app Read Topic t", "Allow User:app Read Group own")
	r.expect(200, "POST /acls", `{"permission":"Allow","principal":"User:app","operation":"Describe","resourceType":"Cluster",`+
		`"name":"kafka-cluster","patternType":"Literal","host":"*"}`)
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	for _, group := range []string{"own", "other"} {
		r.expect(200, "POST /group/reset?id="+group, `{"to":"start","topic":"t","apply":true}`)
	}
	app := r.as("app")
	equal(t, "groups on the page", fetch[list[groupRow]](app, "GET /whoami/groups", "").Total, 1)
	client := admin.New(r.client(credential{user: "app", secret: "app-password", mechanism: sasl.Plain}))
	workload, err := client.Users.Workload(t.Context())
	check(t, err)
	equal(t, "groups of whoami", workload.GroupCount, 1)
	app.expect(200, "POST /group/reset/undo?id=own", `{"changes":[{"topic":"t","partition":0,"current":0,"new":-1}]}`)
	equal(t, "denials", fetch[list[denialRow]](r, "GET /denials", "").Total, 0)
}

func TestWriterOfOneTopic(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	r.addPrefixed("Allow User:app Read Topic dlq.", "Allow User:app All Group jobs")
	r.expect(200, "POST /acls", `{"permission":"Allow","principal":"User:app","operation":"Write","resourceType":"Topic",`+
		`"name":"pay.state","patternType":"Literal","host":"*"}`)
	r.expect(200, "PATCH /nodes/all/configs", `{"set":{"topic.rules.max.partitions":"*:99,pay.:exempt,other.:exempt"}}`)
	for _, group := range []string{"jobs", "jobs2"} {
		r.expect(200, "POST /group/retries?id="+group, `{"set":{},"apply":true}`)
	}
	r.expect(200, "DELETE /topics/dlq.jobs2", "")
	app := r.as("app")
	me := fetch[ownProfile](app, "GET /whoami", "")
	equal(t, "exemptions", fmt.Sprint(me.Rules[1:]), "[{topic.rules.max.partitions pay. exempt -1}]")
	equal(t, "first dead-letter topic", me.DeadLetters[0].Topic, "dlq.jobs2")
	for _, missing := range []string{"Topic", "TransactionalId"} {
		equal(t, "resend without "+missing, fetch[letterList](app, "GET /group/dead-letters?id=jobs", "").MayResend, false)
		r.addPrefixed("Allow User:app Write " + missing + " dlq.")
	}
	equal(t, "resend", fetch[letterList](app, "GET /group/dead-letters?id=jobs", "").MayResend, true)
}

func TestOnlyOwnersUndelete(t *testing.T) {
	t.Parallel()
	r := startWithUsers(t)
	r.expect(200, "PATCH /nodes/all/configs", `{"set":{"deleted.topic.retention.ms":"1d"}}`)
	r.addPrefixed("Allow User:app All Topic own", "Allow User:app Read Topic read")
	for _, name := range []string{"hidden", "read", "own"} {
		r.expect(200, "POST /topics", `{"name":"`+name+`","partitions":1}`)
		r.expect(200, "DELETE /topics/"+name, "")
	}
	app := r.as("app")
	kept := fetch[deletedList](app, "GET /deleted-topics?sort=name", "").Items
	equal(t, "kept", fmt.Sprint(len(kept), kept[0].MayDelete, kept[1].MayDelete), "2 true false")
	app.expect(403, "DELETE /deleted-topics/read?id="+kept[1].ID, "")
	app.expect(404, "DELETE /deleted-topics/own?id="+kept[1].ID, "")
	app.expect(404, "DELETE /deleted-topics/own", "")
	undelete := "POST /deleted-topics/own/undelete?id=" + kept[0].ID
	app.expect(403, undelete, `{"as":"read"}`)
	app.expect(200, "POST /topics", `{"name":"own","partitions":2}`)
	app.expect(409, undelete, "{}")
	app.expect(200, undelete, `{"replace":true}`)
	equal(t, "partitions", fetch[admin.Topic](app, "GET /topics/own", "").PartitionCount, 1)
}
