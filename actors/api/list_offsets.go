package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// lowestTimestamp returns the lowest special timestamp that a version of ListOffsets has: -1 latest, -2
// earliest, -3 max timestamp (KIP-734), -4 earliest local, -5 latest tiered, -6 earliest pending upload
// (KIP-1023).
func lowestTimestamp(version int16) int64 {
	switch {
	case version >= 11:
		return -6
	case version >= 9:
		return -5
	case version == 8:
		return -4
	case version == 7:
		return -3
	}
	return -2
}

// listOffsets answers ListOffsets 1-11.
func listOffsets(c *Call) {
	req := c.Request.(*kmsg.ListOffsetsRequest)
	im := c.Image()
	resp := kmsg.NewPtrListOffsetsResponse()
	topics, twice := once(req.Topics)
	total := 0
	for i := range topics {
		t := &topics[i]
		x := kmsg.NewListOffsetsResponseTopic()
		x.Topic = t.Topic
		x.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, x)
		total += len(t.Partitions)
	}
	arrived := gather(total, func() { c.Reply(resp) })
	for i := range topics {
		for j := range topics[i].Partitions {
			t, p, out := &topics[i], &topics[i].Partitions[j], &resp.Topics[i].Partitions[j]
			*out = kmsg.NewListOffsetsResponseTopicPartition()
			out.Partition, out.Offset, out.Timestamp, out.LeaderEpoch = p.Partition, -1, -1, -1
			fail := func(code kerror.Code) {
				out.ErrorCode = int16(code)
				arrived()
			}
			_, part, pid, code := c.lookup(im, t.Topic, [16]byte{}, false, p.Partition)
			switch {
			case unknownIsolation(req.IsolationLevel):
				fail(kerror.UnknownServerError)
			case twice[partKey{topic: t.Topic, index: p.Partition}]:
				fail(kerror.InvalidRequest)
			case part == nil:
				fail(code)
			case p.Timestamp < lowestTimestamp(req.Version):
				fail(kerror.UnsupportedVersion)
			case code != kerror.None:
				fail(code)
			default:
				ask := &message.ListOffsets{Timestamp: p.Timestamp, LeaderEpoch: kafka.LeaderEpoch(p.CurrentLeaderEpoch), ReadCommitted: req.IsolationLevel == 1,
					Undelayed: req.ReplicaID == extension.Undelayed}
				askFor(c, pid, func(r message.ReplyTo) any {
					ask.ReplyTo = r
					return ask
				}, func(r *message.ListOffsetsReply, ok bool) {
					if !ok {
						out.ErrorCode = int16(kerror.RequestTimedOut)
					} else if out.ErrorCode = int16(listOffsetsCode(r.Reason, req.Version)); out.ErrorCode == 0 {
						out.Offset, out.Timestamp, out.LeaderEpoch = int64(r.Offset), int64(r.Timestamp), int32(r.LeaderEpoch)
					}
					arrived()
				})
			}
		}
	}
}

// once merges topics and partitions that are named repeatedly. twice is true for those partitions.
func once(topics []kmsg.ListOffsetsRequestTopic) (out []kmsg.ListOffsetsRequestTopic, twice map[partKey]bool) {
	place := map[string]int{}
	twice = map[partKey]bool{}
	for _, t := range topics {
		at, ok := place[t.Topic]
		if !ok {
			at = len(out)
			place[t.Topic] = at
			out = append(out, kmsg.ListOffsetsRequestTopic{Topic: t.Topic})
		}
		for _, p := range t.Partitions {
			k := partKey{topic: t.Topic, index: p.Partition}
			if _, seen := twice[k]; seen {
				twice[k] = true
				continue
			}
			twice[k] = false
			out[at].Partitions = append(out[at].Partitions, p)
		}
	}
	return out, twice
}

// listOffsetsCode replaces a code that is unknown before version 5 (KIP-207).
func listOffsetsCode(code kerror.Code, version int16) kerror.Code {
	if code == kerror.OffsetNotAvailable && version < 5 {
		return kerror.LeaderNotAvailable
	}
	return code
}
