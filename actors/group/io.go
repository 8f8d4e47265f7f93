package group

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/actors/node/expiry"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// call is a request that waits for its response. It is answered exactly once (groupIO.reply).
type call struct {
	message.GroupCall
	answered bool
	reserved int64 // memory that it holds until it is answered
	// late is the deadline at which the call fails with COORDINATOR_NOT_AVAILABLE. It is zero if the call waits for other
	// members.
	late time.Time
}

// limits are the settings that apply to a group, and its view of the cluster, at the time of one input.
type limits struct {
	initialDelay    time.Duration // group.initial.rebalance.delay.ms
	maxSize         int           // group.max.size; 0: none
	retention       time.Duration // offsets.retention.minutes
	retentionCheck  time.Duration // offsets.retention.check.interval.ms
	evictAfter      time.Duration // offsets.eviction.min.idle.ms; not positive: never
	metadataMaxSize int           // offset.metadata.max.bytes
	expiry          expiry.State
	consumer        consumer.Limits
	share           share.Limits
	streams         streams.Limits
	topics          consumer.Topics
	renamed         renamedTopics
	grown           grownTopics
	memory          groupMemory
	logOf           func(kafka.TopicID, int32) (wal.GroupID, bool) // the Raft group of a partition
}

// reply is a response to be sent.
type reply struct {
	to       message.ReplyTo
	response kmsg.Response
}

// outbox collects the side effects of one input, for the actor to carry out.
type outbox struct {
	append  []record   // one batch; answered by machine.appended
	txn     *txnAppend // the transaction of that batch; nil: none
	barrier uint64     // 0, or the number of a read barrier to ask for; answered by machine.barrierPassed
	replies []reply
	offsets []offsetChange // for the lag monitor
	shares  []shareQuestion
	ends    []endQuestion
	// topics are the internal topics of a streams group that must be created; streamsGroup.topicRefused is told of
	// failures.
	topics []message.CreateTopic
}

// groupIO is the input and output that all parts of a group share: they read the time and the limits, and
// write to the outbox.
type groupIO struct {
	id     string
	limits func() limits
	newID  func() string // unique part of a member id
	now    time.Time     // of the input being handled

	out      outbox
	soonest  time.Time // no deadline is earlier; zero: there is none
	reserved int64     // memory of admitted calls that have no answer yet
}

// reply answers a call. A second answer is dropped, because the first may have been given at the call's
// deadline.
func (g *groupIO) reply(c *call, r kmsg.Response) {
	if c.answered {
		return
	}
	c.answered = true
	g.reserved -= c.reserved
	g.out.replies = append(g.out.replies, reply{to: c.ReplyTo, response: r})
}

// drain returns the side effects of the last input, and empties the outbox.
func (g *groupIO) drain() outbox {
	o := g.out
	g.out = outbox{}
	return o
}

// due registers a deadline, for which the actor sets its timer.
func (g *groupIO) due(t time.Time) { g.soonest = earlier(g.soonest, t) }

// maxMemberName bounds the bytes of a client's name with which its member id begins, so that the id fits
// into a record.
const maxMemberName = 32000

// newMemberID returns a new member id. It begins with a name, so that people can tell whose it is.
func (g *groupIO) newMemberID(name string) string {
	if len(name) > maxMemberName {
		name = strings.ToValidUTF8(name[:maxMemberName], "")
	}
	return name + "-" + g.newID()
}

func (g *groupIO) refuseJoin(c *call, id string, code kerror.Code) {
	r := refuse(c.Request, code).(*kmsg.JoinGroupResponse)
	r.MemberID = id
	g.reply(c, r)
}
