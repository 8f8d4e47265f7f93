package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

type eventLog struct{ events []audit.Event }

func (l *eventLog) Writes() bool { return true }

func (l *eventLog) Record(e audit.Event) bool {
	l.events = append(l.events, e)
	return true
}

func (l *eventLog) of(kind audit.Kind) []audit.Event {
	return slices.DeleteFunc(slices.Clone(l.events), func(e audit.Event) bool { return e.Kind != kind })
}

// newAdminDesk is a client with the given permissions on all resources.
func newAdminDesk(t *testing.T, permissions ...gate.Permission) (*desk, *eventLog) {
	var acls []acl.ACL
	for _, p := range permissions {
		name := acl.Wildcard
		if p.Resource == acl.Cluster {
			name = acl.ClusterName
		}
		acls = append(acls, allow(p.Operation, p.Resource, name))
	}
	d, log, somebody := newGatedDesk(t, acls...), &eventLog{}, actor.NewPID("here", "somebody")
	d.client.gate.Log = log
	d.Node.Backups = somebody
	d.Node.Groups = somebody
	d.Node.Inspector.Store(somebody)
	return d, log
}

// sample returns a request for a call, with a body of at least size bytes.
func (row *adminRow) sample(t *testing.T, size int) kmsg.Request {
	_, op, _ := strings.Cut(row.name, "-")
	body := fmt.Sprintf(`{"Op":%q,"Step":%q,"As":"copy"}`, op, op)
	switch row.name {
	case admincall.ACLObserve.Name:
		body = `{"observeMs":1}`
	case admincall.UndeleteTopic.Name:
		body = `{"topic":"copy","as":"copy"}` // a new name needs a further permission
	case admincall.GroupWhy.Name:
		body = `["g"]`
	}
	req, err := row.via.Wrap(row.name, []byte(body+strings.Repeat(" ", max(size-len(body), 0)))) // fmt pads to at most a million
	if err != nil {
		t.Fatal(err)
	}
	if row.via.Piggyback {
		reflect.ValueOf(req).Elem().FieldByName("UnknownTags").Addr().Interface().(*kmsg.Tags).
			Set(row.via.Tag, make([]byte, size))
	}
	return req
}

func (d *desk) send(req kmsg.Request) { d.request(registry[req.Key()].Max, req) }

// refusal sends a call that must fail before any actor is asked, and returns the error as a client sees it.
func (d *desk) refusal(via *extension.Carrier, req kmsg.Request) *extension.Error {
	d.t.Helper()
	d.send(req)
	if len(d.asked) > 0 || len(d.answers) != 1 {
		d.t.Fatalf("%d questions, %d responses", len(d.asked), len(d.answers))
	}
	resp, header := req.ResponseKind(), 5
	if via == extension.Release {
		header = 4
	}
	if err := resp.ReadFrom(d.answers[0][header:]); err != nil {
		d.t.Fatal(err)
	}
	_, err := (&extension.Call[extension.None, json.RawMessage]{Via: via}).Response(resp)
	failure, ok := errors.AsType[*extension.Error](err)
	if !ok {
		d.t.Fatalf("not refused: %v", err)
	}
	return failure
}

func eachAdminRow(t *testing.T, test func(*testing.T, *adminRow)) {
	t.Parallel()
	for _, row := range adminRows {
		t.Run(row.name, func(t *testing.T) { test(t, row) })
	}
}

func TestAdminRowsAreComplete(t *testing.T) {
	names, privileged := map[string]bool{}, []string{"acl-findings", "link-read", "secure-describe", "describe-table-task"} // these only read
	eachAdminRow(t, func(t *testing.T, row *adminRow) {
		if row.name == admincall.OwnAccess.Name || row.name == admincall.TopicUsage.Name || row.name == admincall.GroupRights.Name {
			return // they tell only of the caller's own resources
		}
		if row.name == admincall.LagFacts.Name {
			return // its handler filters by Describe
		}
		if row.name == admincall.SchemaRegistry.Name {
			return // its routes have the permissions and events
		}
		if row.name == admincall.ListTables.Name || row.name == admincall.ListDeletedTopics.Name || row.name == admincall.PreviewDeletion.Name {
			return // its handler filters by Describe
		}
		tooLarge := row.limit > extension.MaxRequest && row.name != admincall.EraseRows.Name
		public := slices.Contains([]string{"release", "who-am-i", "own-denials", "own-right", "quorum-contact"}, row.name)
		if names[row.name] || tooLarge || len(row.needs) == 0 != public {
			t.Errorf("a duplicate, too high a limit, or no permission: %+v", row)
		}
		names[row.name] = true
		reads := !slices.ContainsFunc(row.needs, func(p gate.Permission) bool {
			return p.Operation != acl.Describe && p.Operation != acl.DescribeConfigs && p.Operation != acl.Read
		})
		if row.event == "" != (reads || slices.Contains(privileged, row.name)) {
			t.Errorf("event %q with the permissions %v", row.event, row.needs)
		}
		if api := registry[int16(row.via.Key)].access.needs; row.via.Piggyback && !slices.Equal(row.needs, api) {
			t.Errorf("the row has %v, but its API needs %v", row.needs, api)
		}
	})
}

func TestAdminCallsNeedEachPermission(t *testing.T) {
	eachAdminRow(t, func(t *testing.T, row *adminRow) {
		for _, missing := range row.needs {
			if row.via == extension.GroupWhy && missing == describeTopic {
				continue // the API's rule checks it in the coordinator's response
			}
			d, log := newAdminDesk(t, slices.DeleteFunc(slices.Clone(row.needs), func(p gate.Permission) bool { return p == missing })...)
			err := d.refusal(row.via, row.sample(t, 0))
			if e := log.events; !strings.HasSuffix(err.Code.String(), "AUTHORIZATION_FAILED") || len(e) != 1 ||
				e[0].Kind != audit.Denial || gate.On(e[0].Resource, e[0].Operation) != missing {
				t.Errorf("without %v: %v, events %+v", missing, err, e)
			} else if row.via != extension.GroupWhy && e[0].Detail != "call="+row.name {
				t.Errorf("the event does not name the call: %+v", e)
			}
		}
	})
}

func TestAdminCallsNeedFreshACLs(t *testing.T) {
	eachAdminRow(t, func(t *testing.T, row *adminRow) {
		d, _ := newAdminDesk(t, row.needs...)
		d.pass(time.Minute)
		d.send(row.sample(t, 0))
		open := len(row.needs) == 0 && row.name != admincall.PreviewDeletion.Name // its handler has the permissions
		if served := len(d.answers)+len(d.asked) > 0; served != open || served == (d.closed != "") {
			t.Errorf("served: %v, closed: %q", served, d.closed)
		}
	})
}

func TestAdminCallsAreBounded(t *testing.T) {
	eachAdminRow(t, func(t *testing.T, row *adminRow) {
		d, log := newAdminDesk(t, row.needs...)
		if err := d.refusal(row.via, row.sample(t, row.limit+1)); err.Code != kerror.InvalidRequest || len(log.events) > 0 {
			t.Errorf("%v, events %+v", err, log.events)
		}
	})
}

// TestAdminCallsAreAuditedOnce sends the largest request. No actor answers, and the client waits or leaves.
func TestAdminCallsAreAuditedOnce(t *testing.T) {
	eachAdminRow(t, func(t *testing.T, row *adminRow) {
		for _, waits := range []bool{true, false} {
			d, log := newAdminDesk(t, row.needs...)
			d.send(row.sample(t, row.limit))
			for waits && len(d.asked) > 0 {
				answer(d, func(any, message.Answered) any { return nil })
			}
			d.client.Close(d.Send)
			var actions []string
			for _, e := range log.events {
				actions = append(actions, e.Action)
				if e.Kind != audit.Change || e.Outcome == audit.OK || e.Outcome == unknownOutcome != (len(d.asked) > 0) {
					t.Errorf("%+v", e)
				}
			}
			if strings.Join(actions, " ") != row.event {
				t.Errorf("waits=%v: events %q, want %q", waits, actions, row.event)
			}
		}
	})
}

func TestAdminCallsKeepToTheirCarrier(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		via        *extension.Carrier
		name, body string
		want       string
	}{
		{extension.Shared, "from-the-future", `{}`, "upgrade"},
		{extension.Shared, "backup-list", `{"Op":"delete"}`, "not supported"},
		{extension.Shared, "log-out", `{"user":1}`, "malformed"},
		{extension.BackupRead, "", `{"Op":"list","op":"delete"}`, "needs Alter"},
		{extension.Provision, "", `{"Step":"log-out"}`, "not supported"},
	} {
		d, _ := newAdminDesk(t, alterCluster)
		req, _ := c.via.Wrap(c.name, []byte(c.body))
		if err := d.refusal(c.via, req); !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: %v", c.name, c.body, err)
		}
	}
}

func TestUnknownCallsOnReleasedCarriersAreDenied(t *testing.T) {
	t.Parallel()
	for _, via := range []*extension.Carrier{extension.BackupRead, extension.BackupAlter, extension.Provision, extension.ACLControl} {
		for _, body := range []string{`{`, `{"Op":"new"}`} {
			d, log := newAdminDesk(t)
			req, _ := via.Wrap("", []byte(body))
			if err := d.refusal(via, req); err.Code != kerror.ClusterAuthorizationFailed || len(log.of(audit.Denial)) != 1 {
				t.Errorf("API %d, %s: %v, events %+v", via.Key, body, err, log.events)
			}
		}
	}
}

func TestProvisioningIsAuditedByItsProposal(t *testing.T) {
	t.Parallel()
	for code, reason := range map[kerror.Code]string{kerror.None: "", kerror.InvalidRequest: "not secured"} {
		d, log := newAdminDesk(t, alterCluster)
		d.Node.SetBroker(d.Node.Backups)
		d.Node.SetMetadata(d.Node.Backups)
		req, _ := admincall.ReplaceCA.Request(admincall.ReplaceCARequest{})
		d.send(req)
		answer(d, func(*message.Provision, message.Answered) any {
			return &message.ProvisionReply{NewCA: &provision.Setup{}}
		})
		answer(d, func(*message.MetaCommand, message.Answered) any {
			return &message.MetaCommandReply{Reason: code, Message: reason, Body: []byte("{}")}
		})
		if code == kerror.None {
			answer(d, func(*message.Provision, message.Answered) any { return nil })
		}
		if e := log.events; len(e) != 1 || e[0].Outcome != gate.Outcome(code) || e[0].Detail != reason {
			t.Errorf("%v: events %+v", code, e)
		}
	}
}

func TestRepeatedResetsAreAuditedWithOffsets(t *testing.T) {
	t.Parallel()
	d, log := newAdminDesk(t, readGroup, readTopic)
	reset := func(offset int64) {
		d.Node.View.Confirm(d.Monotonic())
		d.request(8, &kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}})
		d.client.recordPending(nil)
	}
	for offset := range int64(maxResets + 5) {
		reset(offset)
	}
	d.pass(repeatWithin)
	reset(99)
	resets := log.of(audit.Change)
	if len(resets) != maxResets+1 || len(log.of(audit.Commit)) != 5 ||
		resets[1].Detail != "topic=t partition=0 offset=1" || resets[maxResets].Detail != "topic=t partition=0 offset=99" {
		t.Errorf("%+v", log.events)
	}
}
