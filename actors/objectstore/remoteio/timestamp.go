package remoteio

import (
	"cmp"
	"errors"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal/remote"
)

// ErrTimeout means that a search by time has waited too long for downloads.
var ErrTimeout = errors.New("the object store did not answer in time")

// search is a search by time. It keeps its progress, so it needs only one chunk at a time.
type search struct {
	r      *Reader
	list   []remote.Object
	start  int64
	from   int64 // the first offset that is still to be searched
	to     int64
	want   int64
	sizing bool // first pass of a search for the largest timestamp: want is the maximum so far

	offset, timestamp int64
}

func (r *Reader) findTimestamp(ctx actor.Context, m *message.FindRemoteTimestamp) {
	s := &search{r: r, list: []remote.Object{m.Object}, start: m.From, from: m.From, to: cmp.Or(m.To, m.Object.Next),
		want: m.Timestamp, offset: -1, timestamp: -1}
	if m.Largest {
		s.want, s.sizing = -1, true
	}
	r.wait(ctx, m.PID, r.node.Config().RemoteFetch.LookupTimeout, func(ctx actor.Context, last bool) (*entry, bool) {
		r.group = m.Group
		on, err := s.run()
		if on != nil && err == nil {
			if !last {
				return on, false
			}
			err = ErrTimeout
		}
		m.Send(ctx, &message.TimestampFound{Answered: message.Answered{Token: m.Token}, Offset: s.offset,
			Timestamp: s.timestamp, Err: err})
		return nil, true
	})
}

// run continues the search. It returns the entry to wait for, or nil at the end.
func (s *search) run() (*entry, error) {
	for s.offset < 0 {
		if s.from >= s.to {
			if !s.sizing || s.want < 0 {
				return nil, nil
			}
			s.from, s.sizing = s.start, false
		}
		o, h, err := objectAt(s.list, s.from, s.r.demand, func(o *remote.Object) bool {
			return s.mustRead(o.Base, o.Next, o.MaxTimestamp)
		})
		switch {
		case err != nil:
			return nil, err
		case o == nil:
			s.from = s.to
		case h == nil:
			s.pass(o.Next, o.MaxTimestamp)
		case !h.loaded():
			return h, nil
		case s.from >= o.Next-o.Gap:
			s.from = o.Next
		default:
			if on, err := s.inObject(h); on != nil || err != nil {
				return on, err
			}
		}
	}
	return nil, nil
}

// mustRead reports whether the batches of the offsets [base, next) must be read, given their largest timestamp.
func (s *search) mustRead(base, next, largest int64) bool {
	if s.sizing {
		return (base < s.from || next > s.to) && largest > s.want
	}
	return largest >= s.want
}

// pass advances the search past a range that ends at next and has the given largest timestamp.
func (s *search) pass(next, largest int64) {
	s.from = next
	if s.sizing {
		s.want = max(s.want, largest)
	}
}

// inObject searches the next chunk of an object whose head is loaded.
func (s *search) inObject(h *entry) (on *entry, err error) {
	x := h.index.Small()
	i := x.ChunkAt(s.from)
	if base, next := x.ChunkOffsets(i); !s.mustRead(base, next, x.ChunkMaxTimestamp(i)) {
		s.pass(next, x.ChunkMaxTimestamp(i))
		return nil, nil
	}
	e := s.r.chunkOf(h, s.from, s.r.demand) // a fetch from there is likely to follow
	if !e.loaded() {
		return e, e.err
	}
	largest := int64(-1)
	if s.sizing {
		largest, err = e.chunk.MaxTimestamp(s.from, s.to)
	} else {
		s.offset, s.timestamp, err = e.chunk.FindTimestamp(s.from, s.want)
	}
	s.pass(e.next(), largest)
	return nil, err
}
