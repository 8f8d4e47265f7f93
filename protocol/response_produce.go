package protocol

import "github.com/twmb/franz-go/pkg/kmsg"

// appendProduce is resp.AppendTo, but faster for a flexible response without error details or tagged fields. kmsg
// compares each partition's CurrentLeader with the default by reflection.
func appendProduce(dst []byte, resp *kmsg.ProduceResponse) []byte {
	const topicIDsFrom, newest = 13, 13
	if !resp.IsFlexible() || resp.Version > newest || hasDetails(resp) {
		return resp.AppendTo(dst)
	}
	e := fetchEncoder{flexible: true, buf: dst}
	e.length(len(resp.Topics))
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if resp.Version >= topicIDsFrom {
			e.buf = append(e.buf, t.TopicID[:]...)
		} else {
			e.string(t.Topic)
		}
		e.length(len(t.Partitions))
		for j := range t.Partitions {
			p := &t.Partitions[j]
			e.int32(p.Partition)
			e.int16(p.ErrorCode)
			e.int64(p.BaseOffset)
			e.int64(p.LogAppendTime)
			e.int64(p.LogStartOffset)
			e.length(0)  // ErrorRecords
			e.length(-1) // ErrorMessage
			e.noTags()
		}
		e.noTags()
	}
	e.int32(resp.ThrottleMillis)
	e.noTags()
	return e.buf
}

// hasDetails reports whether a response has error details or tagged fields.
func hasDetails(resp *kmsg.ProduceResponse) bool {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if t.UnknownTags.Len() > 0 {
			return true
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			leader := &p.CurrentLeader
			namesLeader := leader.LeaderID != -1 || leader.LeaderEpoch != -1 || leader.UnknownTags.Len() > 0
			if namesLeader || p.ErrorMessage != nil || len(p.ErrorRecords) > 0 || p.UnknownTags.Len() > 0 {
				return true
			}
		}
	}
	return len(resp.Brokers) > 0 || resp.UnknownTags.Len() > 0
}
