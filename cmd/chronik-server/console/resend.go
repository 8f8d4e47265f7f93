package console

import (
	"bytes"
	"cmp"

	"chronik/cmd/chronik-server/admin"
)

// destination is where a copy of a record goes. By default that is the record's own partition. In another topic, the
// key chooses the partition.
type destination struct {
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
}

// resend produces a stored record's key, value and headers with a new timestamp. They do not pass through the
// browser, which has only a cut or decoded view of them.
func (c *call) resend(to destination) (produced, error) {
	var again admin.Record
	err := c.withRecord(func(r *admin.Record) error {
		again = admin.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Partition: to.Partition}
		for _, h := range r.Headers {
			again.Headers = append(again.Headers, admin.Header{Key: h.Key, Value: bytes.Clone(h.Value)})
		}
		to.Topic = cmp.Or(to.Topic, r.Topic)
		if to.Topic == r.Topic {
			again.Partition = cmp.Or(to.Partition, new(*r.Partition))
		}
		return nil
	})
	if err != nil {
		return produced{}, err
	}
	return c.write(to.Topic, again)
}
