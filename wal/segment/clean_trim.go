package segment

import (
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// beginTrim prepares to rewrite the first segment without its records below CleanJob.Below. It returns nil if it has
// none.
func (c *Cleaning) beginTrim() (*Cleaning, error) {
	c.old, c.rewriting = c.old[:1], true
	s, err := c.groupFiles.scan(&c.old[0])
	if err != nil {
		return nil, err
	}
	defer s.close()
	for {
		r, b, err := s.next()
		if err != nil || r.base >= c.job.Below {
			return nil, none(err)
		}
		if h, ok := batch.ParseHeader(b); ok && !h.Control() {
			for x := range batch.Records(b) {
				if int64(x.Offset) < c.job.Below {
					return c, nil
				}
			}
		}
	}
}

// trim returns what is left of a batch from CleanJob.Below on. Markers stay, since .txn files count them.
func (c *Cleaning) trim(h *batch.Header, b []byte) ([]byte, error) {
	if h.Control() || int64(h.BaseOffset) >= c.job.Below {
		return b, nil
	}
	return batch.Filter(b, kafka.NoTimestamp, func(x *batch.Record) bool { return int64(x.Offset) >= c.job.Below })
}
