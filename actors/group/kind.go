package group

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Types of groups, as ListGroups reports them (KIP-848).
const (
	typeClassic  = "classic"
	typeConsumer = "consumer"
	typeShare    = "share"
	typeStreams  = "streams"
)

// kind is the behaviour that differs between classic, consumer, share and streams groups. A group is of one kind at a time.
type kind interface {
	// name returns the type that ListGroups reports.
	name() string
	status() status
	size() int // the number of members
	// settled reports whether all members have their target assignments, or nobody is left.
	settled() bool
	// waitingFor describes what a rebalance under way waits for.
	waitingFor() []string

	// restore derives the soft state from the persistent state.
	restore()
	// overdue handles the deadlines that have passed, and returns the deciders for the resulting changes.
	overdue() []decider
	// next returns the earliest deadline, or zero if there is none.
	next() time.Time

	// serve handles JoinGroup, SyncGroup, Heartbeat and LeaveGroup. If it returns a decider, that answers the
	// call.
	serve(c *call) decider
	// yield returns the decision that replaces the group with a classic one. ok is false if the JoinGroup may not replace it.
	yield(req *kmsg.JoinGroupRequest) (d decision, ok bool)
	// tombstones returns the records that delete the group's stored state, except its offsets.
	tombstones() []record

	// mayCommit and mayFetch return the error with which a request is fenced, or None.
	mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code
	mayFetch(req *kmsg.OffsetFetchRequestGroup) kerror.Code
	subscribedTo(topic string) bool
	// retainedSince returns when the retention of an offset began. expires is false while the group needs it.
	retainedSince(topic string, c committed, retention time.Duration) (since time.Time, expires bool)
}

// status is a group as clients see it.
type status struct {
	protocolType string
	state        string
	epoch        int32 // or generation
}

// kind returns the implementation for the group's current kind.
func (g *machine) kind() kind {
	switch {
	case g.consumer.Group != nil:
		return &g.consumer
	case g.share.Group != nil:
		return &g.share
	case g.streams.Group != nil:
		return &g.streams
	}
	return &g.classic
}

// require returns a refusal unless the group is of kind k. subject begins the text for a group that does not
// exist; it depends on the request.
func (g *machine) require(k kind, subject string) error {
	switch {
	case g.kind() == k:
		return nil
	case g.absent():
		return consumer.Refuse(kerror.GroupIDNotFound, "%s %s not found.", subject, g.id)
	}
	return consumer.Refuse(kerror.GroupIDNotFound, "Group %s is not a %s group.", g.id, k.name())
}

// refuseClassic is serve for groups whose members cannot use the classic protocol.
func refuseClassic(request kmsg.Request) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		return refuse(req, kerror.InconsistentGroupProtocol)
	case *kmsg.LeaveGroupRequest:
		return absentLeave(req)
	}
	return refuse(request, kerror.UnknownMemberID)
}

// failure returns the error code and message of a response for a refusal.
func failure(err error) (int16, *string) {
	why := refusalOf(err)
	return int16(why.Code), &why.Text
}

// refusalOf returns the refusal that an error of a decision contains. It panics if there is none.
func refusalOf(err error) *consumer.Refusal {
	var why *consumer.Refusal
	if !errors.As(err, &why) {
		panic("BUG: a decision failed without a refusal: " + err.Error())
	}
	return why
}

// refusal returns the response to a request that a decision has refused, for any kind of group.
func refusal(req kmsg.Request, err error) kmsg.Response {
	why := refusalOf(err)
	r := refuse(req, why.Code)
	if why.Text == "" {
		return r
	}
	switch x := r.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.StreamsGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.StreamsGroupTopologyDescriptionUpdateResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.ShareGroupHeartbeatResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.AlterShareGroupOffsetsResponse:
		x.ErrorMessage = &why.Text
	case *kmsg.DeleteShareGroupOffsetsResponse:
		x.ErrorMessage = &why.Text
	}
	return r
}
