package actortest

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
)

const letterTopic = "dlq.sharing"

// letterKey is the position of a dead letter's original record.
type letterKey struct {
	partition int32
	offset    int64
}

type letter struct {
	value   []byte
	headers map[string]string // without their common prefix
}

// letterReader follows partition 0 of letterTopic.
type letterReader struct {
	client *Client
	check  func(letterKey, *letter) // may be nil
	seen   map[letterKey]*letter
	next   int64
}

func (r *letterReader) read() {
	again := func() { r.client.cluster.After(sharerBeat, r.read) }
	r.client.leader(letterTopic, 0, func(addr string) {
		if addr == "" {
			again()
			return
		}
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.SessionEpoch = 11, -1
		req.Topics = []kmsg.FetchRequestTopic{{Topic: letterTopic, Partitions: []kmsg.FetchRequestTopicPartition{
			{FetchOffset: r.next, PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}
		r.client.Ask(addr, req, func(resp kmsg.Response, err error) {
			before := r.next
			if f, ok := resp.(*kmsg.FetchResponse); ok && err == nil && len(f.Topics) > 0 {
				for _, raw := range batch.Split(f.Topics[0].Partitions[0].RecordBatches) {
					r.take(raw)
				}
			}
			if r.next == before {
				again()
				return
			}
			r.read()
		})
	})
}

func (r *letterReader) take(raw []byte) {
	if r.seen == nil {
		r.seen = map[letterKey]*letter{}
	}
	for record, err := range batch.Records(raw) {
		l := &letter{value: record.Value, headers: map[string]string{}}
		for _, h := range record.Headers {
			l.headers[strings.TrimPrefix(h.Key, "__dlq.errors.")] = string(h.Value)
		}
		partition, errP := strconv.ParseInt(l.headers["partition"], 10, 32)
		offset, errO := strconv.ParseInt(l.headers["offset"], 10, 64)
		if err != nil || errP != nil || errO != nil {
			r.client.cluster.Fail("invalid dead letter at offset %d: %v, %v", r.next, l.headers, err)
			return
		}
		key := letterKey{int32(partition), offset}
		r.seen[key], r.next = l, int64(record.Offset)+1
		if r.check != nil {
			r.check(key, l)
		}
	}
}

// checkLetter checks that a dead letter is a copy of its record.
func (g *Sharing) checkLetter(k letterKey, l *letter) {
	g.w.observe(k.partition, k.offset, string(l.value))
	if l.headers["topic"] != g.w.Topic || l.headers["group"] != shareGroup {
		g.w.c.Fail("the dead letter of %+v has the headers %v", k, l.headers)
	}
}
