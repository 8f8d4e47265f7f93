package api

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

var updateRules = flag.Bool("update-rules", false, "write the table of docs/reference/permissions.md")

// TestEveryAPIHasARule: a new API is served to everybody only if it is also added to the list here.
func TestEveryAPIHasARule(t *testing.T) {
	t.Parallel()
	open := []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.GetTelemetrySubscriptions,
		kmsg.PushTelemetry, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken}
	for _, row := range registry {
		if row.access == nil || row.access.guard == nil {
			t.Errorf("%s has no rule", row.Key.Name())
		} else if len(row.access.needs) == 0 != slices.Contains(open, row.Key) {
			t.Errorf("%s needs %v", row.Key.Name(), row.access.needs)
		}
	}
}

func TestManualHasTheRules(t *testing.T) {
	t.Parallel()
	const page = "../../cmd/chronik-server/docs/reference/permissions.md"
	const begin = "<!-- written by go test ./actors/api -run TestManualHasTheRules -update-rules -->\n"
	table := begin + apiTable() + adminTable()
	b, err := os.ReadFile(page)
	before, _, found := strings.Cut(string(b), begin)
	switch {
	case err != nil || !found:
		t.Fatalf("%s does not end with the table: %v", page, err)
	case *updateRules:
		if err := os.WriteFile(page, []byte(before+table), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(b) != before+table:
		t.Errorf("the table is out of date; run go test ./actors/api -run TestManualHasTheRules -update-rules")
	}
}

func allow(op acl.Operation, t acl.ResourceType, name string) acl.ACL {
	return acl.ACL{Resource: t, Pattern: acl.Literal, Name: name, Principal: Anonymous, Host: "*", Operation: op,
		Permission: acl.Allow}
}

// newGatedDesk is a client of a node in a cluster of two that enforces ACLs.
func newGatedDesk(t *testing.T, acls ...acl.ACL) *desk {
	d := newDesk(t)
	d.Node.Config().Access.Authorize = true
	d.Node.View.Confirm(d.Monotonic())
	d.publish(cluster.Access{ACLs: (*acl.Set)(nil).With(acls...)})
	return d
}

func (d *desk) publish(a cluster.Access) {
	im := *d.Node.View.Image()
	im.Nodes = map[kafka.NodeID]*cluster.Node{1: im.Nodes[1], 2: {ID: 2}}
	im.Index, im.Access = im.Index+1, &a
	d.Node.View.Publish(&im)
}

func TestParkedFetchIsAuthorizedAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(*desk)
		code      kerror.Code
		records   bool
	}{
		"nothing happens":  {func(*desk) {}, kerror.None, true},
		"the ACL is gone":  {func(d *desk) { d.publish(cluster.Access{}) }, kerror.TopicAuthorizationFailed, false},
		"the ACLs get old": {func(d *desk) { d.pass(31 * time.Second) }, kerror.None, false},
	} {
		d := newGatedDesk(t, allow(acl.Read, acl.Topic, "t"))
		req := fetchOf(1, 1000)
		req.MaxWaitMillis = 60_000
		d.request(11, req)
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
		c.meanwhile(d)
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 100)) })
		p := answeredFetch(t, d, 11).Topics[0].Partitions[0]
		if kerror.Code(p.ErrorCode) != c.code || len(p.RecordBatches) > 0 != c.records {
			t.Errorf("%s: error %d, %d bytes", name, p.ErrorCode, len(p.RecordBatches))
		}
	}
}

// TestIdleSessionIsAuthorizedAgain: an incremental fetch names no topic, and skips the partitions that are idle.
func TestIdleSessionIsAuthorizedAgain(t *testing.T) {
	t.Parallel()
	d := newGatedDesk(t, allow(acl.Read, acl.Topic, "t"))
	req := fetchOf(0, 1000)
	req.SessionEpoch = 0
	d.request(11, req)
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
	next := fetchOf(0, 1000)
	next.Topics, next.SessionID, next.SessionEpoch = nil, answeredFetch(t, d, 11).SessionID, 1
	d.publish(cluster.Access{})
	d.answers = nil
	d.request(11, next)
	resp := answeredFetch(t, d, 11)
	if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].ErrorCode != topicDeniedCode {
		t.Errorf("%+v", resp)
	}
}

func TestParkedShareFetchIsAuthorizedAgain(t *testing.T) {
	t.Parallel()
	for _, revoked := range []int{0, 1} {
		d, req := sharing(t, kafka.TopicID{7})
		acls := []acl.ACL{allow(acl.Read, acl.Topic, "t"), allow(acl.Read, acl.Group, "*")}
		d.Node.Config().Access.Authorize = true
		d.Node.View.Confirm(d.Monotonic())
		d.publish(cluster.Access{ACLs: (*acl.Set)(nil).With(acls...)})
		d.request(1, req)
		answer(d, func(_ *message.ShareAcquire, to message.Answered) any {
			return &message.ShareAcquireReply{Answered: to}
		})
		d.publish(cluster.Access{ACLs: (*acl.Set)(nil).With(acls[1-revoked])})
		answer(d, func(_ *message.ShareWatch, _ message.Answered) any { return nil })
		resp := kmsg.ShareFetchResponse{Version: 1}
		if len(d.asked) > 0 || len(d.answers) != 1 || resp.ReadFrom(d.answers[0][5:]) != nil ||
			resp.Topics[0].Partitions[0].ErrorCode != topicDeniedCode {
			t.Errorf("without %v: asked %v, answered %+v", acls[revoked], d.asked, resp)
		}
	}
}

func TestStaleACLsServeOnlySuperUsers(t *testing.T) {
	t.Parallel()
	d := newGatedDesk(t, allow(acl.All, acl.Topic, "*"), allow(acl.Alter, acl.Cluster, acl.ClusterName))
	onCluster := func() bool {
		return gate.Of(d.Node).Authorize(gate.Subject{Principal: Anonymous}, alterCluster, acl.ClusterName) == nil
	}
	if !onCluster() {
		t.Error("denied by fresh ACLs")
	}
	d.pass(31 * time.Second)
	d.request(3, &kmsg.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"})
	d.request(9, kmsg.NewPtrMetadataRequest())
	if len(d.answers) != 1 || d.closed == "" || onCluster() {
		t.Errorf("%d answers, closed: %q", len(d.answers), d.closed)
	}
	d.Node.Config().Access.Policy.SuperUsers, d.closed = []string{Anonymous}, ""
	d.request(9, kmsg.NewPtrMetadataRequest())
	if len(d.answers) != 2 || d.closed != "" {
		t.Errorf("super user: %d answers, closed: %q", len(d.answers), d.closed)
	}
}

// TestObservationGrantsNothingLasting: an observed principal may use topics, but not give itself ACLs.
func TestObservationGrantsNothingLasting(t *testing.T) {
	t.Parallel()
	d := newGatedDesk(t)
	d.publish(cluster.Access{Observed: map[string]int64{Anonymous: d.Now().Add(time.Second).UnixMilli()}})
	reachesHandler := func(version int16, req kmsg.Request) bool {
		d.asked = nil
		return !d.request(version, req).Answered()
	}
	if !reachesHandler(11, fetchOf(0, 1000)) {
		t.Error("the fetch was denied")
	}
	d.answers = nil
	d.request(1, &kmsg.CreateACLsRequest{Creations: make([]kmsg.CreateACLsRequestCreation, 1)})
	resp := kmsg.CreateACLsResponse{Version: 1}
	if err := resp.ReadFrom(d.answers[0][4:]); err != nil || resp.Results[0].ErrorCode != int16(clusterDenied.code) {
		t.Errorf("CreateAcls: %+v, %v", resp, err)
	}
	d.pass(time.Second)
	if reachesHandler(11, fetchOf(0, 1000)) {
		t.Error("the observation has not ended")
	}
}

// TestGateAllocatesNothing: a permitted partition costs no allocation, with or without an authorizer.
func TestGateAllocatesNothing(t *testing.T) {
	for _, d := range []*desk{newDesk(t), newGatedDesk(t, allow(acl.Write, acl.Topic, "t"))} {
		c := NewCall(d.client, d, protocol.Header{}, &kmsg.ProduceRequest{}, nil, d.Now())
		row := &Row{effect: routine, access: produceRule, handle: func(c *Call) {
			if _, _, _, code := c.lookup(c.Image(), "t", [16]byte{}, false, 0); code != kerror.None {
				t.Fatal(code)
			}
		}}
		if n := testing.AllocsPerRun(100, func() { row.Serve(c) }); n != 0 {
			t.Errorf("%v allocations", n)
		}
	}
}

// TestRequestQuota: a client whose requests each take 10 ms of its actor gets its percentage of the time.
func TestRequestQuota(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.publish(cluster.Access{Quotas: quota.Set{{User: quota.Default}: {quota.Request: 20}}})
	var busy time.Duration
	for d.passed < 300*time.Second {
		d.client.Throttle.BeginTurn()
		d.request(9, kmsg.NewPtrMetadataRequest())
		d.pass(10 * time.Millisecond)
		busy += 10 * time.Millisecond
		d.client.Throttle.EndTurn()
		d.pass(d.client.Throttle.Muted())
	}
	if percent := 100 * busy.Seconds() / d.passed.Seconds(); percent < 18 || percent > 22 {
		t.Errorf("%.1f %%", percent)
	}
}

// TestLoginsShareNoQuota: every client is anonymous at first, so one of them could otherwise delay all logins.
func TestLoginsShareNoQuota(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.publish(cluster.Access{Quotas: quota.Set{{User: quota.Default}: {quota.Request: 1}}})
	d.request(0, &kmsg.ApiVersionsRequest{})
	d.pass(time.Minute)
	d.client.Throttle.EndTurn()
	if d.client.Throttle.Muted() > 0 {
		t.Errorf("muted for %v", d.client.Throttle.Muted())
	}
}

// TestRequestPauseIsCapped uses a request that is denied, which is metered like any other.
func TestRequestPauseIsCapped(t *testing.T) {
	t.Parallel()
	d := newGatedDesk(t)
	d.publish(cluster.Access{Quotas: quota.Set{{User: quota.Default}: {quota.Request: 0.01}}})
	d.request(1, &kmsg.DescribeACLsRequest{})
	d.pass(5 * time.Second)
	d.client.Throttle.EndTurn()
	first := d.client.Throttle.Muted()
	d.pass(12 * time.Second)
	d.client.Throttle.BeginTurn()
	d.client.Throttle.EndTurn()
	if later := d.client.Throttle.Muted(); first != time.Second || later != 0 {
		t.Errorf("muted for %v, and after all windows for %v", first, later)
	}
}

// BenchmarkAuthorize measures the gate for a produce request among 10,000 ACLs, with few and with many topics.
func BenchmarkAuthorize(b *testing.B) {
	var acls []acl.ACL
	for i := range 10_000 {
		a := allow(acl.Write, acl.Topic, fmt.Sprintf("topic-%05d", i))
		a.Pattern += acl.PatternType(i % 2)
		acls = append(acls, a)
	}
	for _, topics := range []int{1, len(acls)} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			d := newGatedDesk(&testing.T{}, acls...)
			c := NewCall(d.client, d, protocol.Header{}, &kmsg.ProduceRequest{}, nil, d.Now())
			for i := 0; b.Loop(); i++ {
				if !c.authorize(produceRule) || c.grant.TopicDenied(nil, acls[i%topics].Name, false) != kerror.None {
					b.Fatal("denied")
				}
			}
		})
	}
}
