package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// meter finds the call's quotas, and charges what is known before the handler runs. Requests that are then
// denied count, too.
func (c *Call) meter() {
	q := c.Client.Throttle.Find(c.Client.Principal, c.Header.ClientID)
	if q == nil {
		return
	}
	c.quotas = q
	switch req := c.Request.(type) {
	case *kmsg.ProduceRequest:
		q.ChargeProduced(c.Size)
	case *kmsg.FetchRequest:
		req.MaxBytes = q.FetchLimit(req.MaxBytes)
	case *kmsg.ShareFetchRequest:
		req.MaxBytes = q.FetchLimit(req.MaxBytes)
		amend(c, func(resp *kmsg.ShareFetchResponse) {
			q.ChargeConsumed(sharedBytes(resp))
			c.noteThrottled(c.Client.Throttle.Muted())
		})
	}
}

func sharedBytes(resp *kmsg.ShareFetchResponse) (size int) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			size += len(p.Records)
		}
	}
	return size
}

// meterMutations applies the controller mutation quota, and removes throttled topics from the request. It reports whether
// the handler has anything left to do.
func (c *Call) meterMutations() bool {
	key := kmsg.Key(c.Header.Key)
	if key != kmsg.CreateTopics && key != kmsg.CreatePartitions && key != kmsg.DeleteTopics {
		return true
	}
	m := c.quotas.BeginMutations()
	if m == nil {
		return true
	}
	amend(c, func(resp kmsg.Response) {
		eachResult(resp, func(r result) {
			if r.code == kerror.None || r.code == kerror.RequestTimedOut { // changed, or possibly changed
				m.Keep(r.name)
			}
		})
		m.Settle()
	})
	im, exceeded := c.Image(), withMessage(kerror.ThrottlingQuotaExceeded)
	switch req := c.Request.(type) {
	case *kmsg.CreateTopicsRequest:
		return req.ValidateOnly || strip(c, &req.Topics, exceeded, func(t *kmsg.CreateTopicsRequestTopic) bool {
			n := max(int(t.NumPartitions), len(t.ReplicaAssignment))
			if t.NumPartitions == -1 && n == 0 {
				n = int(c.Config().NumPartitions)
			}
			return im.Topics[t.Topic] != nil || m.Admit(t.Topic, n, req.Version >= 6)
		})
	case *kmsg.CreatePartitionsRequest:
		return req.ValidateOnly || strip(c, &req.Topics, exceeded, func(t *kmsg.CreatePartitionsRequestTopic) bool {
			have := im.Topics[t.Topic]
			return have == nil || m.Admit(t.Topic, int(t.Count)-len(have.Partitions), req.Version >= 3)
		})
	case *kmsg.DeleteTopicsRequest:
		unifyTopics(req)
		return strip(c, &req.Topics, exceeded, func(t *kmsg.DeleteTopicsRequestTopic) bool {
			have := im.ByID[t.TopicID]
			if have == nil && t.Topic != nil {
				have = im.Topics[*t.Topic]
			}
			return have == nil || m.Admit(have.Name, len(have.Partitions), req.Version >= 5)
		})
	}
	return true
}
