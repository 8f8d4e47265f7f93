package api

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// preview makes the call. Partition 0 would lose 5 records, and partition 1 has just lost its leader.
func (d *desk) preview(r admincall.PreviewRequest, others ...*cluster.Node) (admincall.PreviewResponse, error) {
	d.t.Helper()
	im := *d.Node.View.Image()
	im.Nodes = map[kafka.NodeID]*cluster.Node{1: {ID: 1, Settings: "{}"}}
	for _, n := range others {
		im.Nodes[n.ID] = n
	}
	d.Node.View.Publish(&im)
	req, _ := admincall.PreviewDeletion.Request(r)
	d.answers = nil
	d.send(req)
	if len(d.asked) > 0 {
		answer(d, func(_ *message.MetaCommand, to message.Answered) any { return &message.MetaCommandReply{Answered: to} })
	}
	for reason := kerror.None; len(d.asked) > 0; reason = kerror.NotLeaderOrFollower {
		answer(d, func(_ *message.PreviewDeletion, to message.Answered) any {
			return &message.PreviewDeletionReply{Answered: to, Reason: reason, Records: 5}
		})
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(d.answers[0][5:]); err != nil {
		d.t.Fatal(err)
	}
	return admincall.PreviewDeletion.Response(resp)
}

var (
	shorterTopic = admincall.PreviewRequest{Topics: map[string]admincall.ConfigChange{
		"t": {Set: map[string]string{"retention.ms": "7"}}}}
	shorterDefault = admincall.PreviewRequest{Nodes: map[string]admincall.ConfigChange{
		"": {Set: map[string]string{"log.retention.ms": "7"}}}}
)

func TestPreviewShowsOnlyPermittedTopics(t *testing.T) {
	t.Parallel()
	const counted, hidden, nothing = "5 of [0] in 2", "hidden", ""
	trim := admincall.PreviewRequest{Trims: map[string]map[int32]int64{"t": {0: 5, 1: 5}}}
	onTopic := func(op acl.Operation) acl.ACL { return allow(op, acl.Topic, "t") }
	onCluster := allow(acl.AlterConfigs, acl.Cluster, acl.ClusterName)
	otherRange := shorterDefault
	otherRange.After, otherRange.Through = "a", "b"
	for i, c := range []struct {
		request admincall.PreviewRequest
		acls    []acl.ACL
		want    string
	}{
		{shorterTopic, []acl.ACL{onTopic(acl.AlterConfigs)}, counted},
		{shorterTopic, []acl.ACL{onTopic(acl.Describe), onTopic(acl.DescribeConfigs)}, counted},
		{shorterTopic, []acl.ACL{onTopic(acl.Describe)}, nothing},
		{shorterTopic, []acl.ACL{onTopic(acl.DescribeConfigs), onCluster}, nothing},
		{trim, []acl.ACL{onTopic(acl.Delete)}, counted},
		{trim, []acl.ACL{onCluster}, nothing},
		{shorterDefault, []acl.ACL{onCluster, onTopic(acl.Describe)}, counted},
		{shorterDefault, []acl.ACL{onCluster}, hidden},
		{otherRange, []acl.ACL{onCluster}, hidden}, // the response does not tell where the hidden names are
	} {
		d := newGatedDesk(t, c.acls...)
		resp, err := d.preview(c.request)
		got := nothing
		for _, topic := range resp.Topics {
			got += fmt.Sprintf("%d of %v in %d", topic.Records, topic.Counted, topic.Affected)
		}
		if resp.Hidden {
			got += hidden
		}
		if err != nil || got != c.want {
			t.Errorf("case %d: got %q, %v; want %q", i, got, err, c.want)
		}
	}
	_, err := newGatedDesk(t, onTopic(acl.All)).preview(shorterDefault)
	if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("broker configs without a permission on the cluster: %v", err)
	}
}

func TestPreviewExcusesTheNodesThatExpiryDoes(t *testing.T) {
	t.Parallel()
	for _, online := range []bool{false, true} {
		d := newDesk(t)
		unassigned := &cluster.Node{ID: 2, Replica: 2} // its settings are unknown
		d.Node.View.SetOnline(2, online)
		if _, err := d.preview(shorterDefault, unassigned); errors.Is(err, kerr.UnsupportedVersion) != online {
			t.Errorf("online %v: %v", online, err)
		}
	}
}

func TestPreviewHasPages(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for i := range previewTopics + 10 {
		name := fmt.Sprint("other-", i)
		d.Node.View.Image().Topics[name] = &cluster.Topic{Name: name}
	}
	request := shorterDefault
	first, err1 := d.preview(request)
	request.After = first.Next
	last, err2 := d.preview(request)
	if err1 != nil || err2 != nil || len(first.Topics) != previewTopics || len(last.Topics) != 11 || last.Next != "" {
		t.Errorf("%d and %d topics, then %q: %v, %v", len(first.Topics), len(last.Topics), last.Next, err1, err2)
	}
}
