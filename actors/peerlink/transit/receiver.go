package transit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/wal"
)

// deliveryPiece is how many bytes are delivered at once. A whole section would become one round of the write-ahead log,
// and delay every topic on the node.
const deliveryPiece = 64 << 10

// ErrInvalidOffer means that the peer has violated the protocol.
var ErrInvalidOffer = errors.New("invalid offer of an object store section")

var errNoStore = errors.New("the node has no object store; start every node with --object-store")

// Receiver downloads and delivers the sections that one peer offers. It runs inside the link's actor.
type Receiver struct {
	service *Service
	link    Link
	box     *ask.Box

	stream    uint64
	refused   bool                 // the stream has ended on this side
	downloads map[uint64]*download // by their first number
	first     uint64               // the key of the download that is next in the stream
	ready     int64                // the size of those that have arrived
	recalled  map[wal.GroupID]uint64
	pacing    ask.Handle
}

// download is a section that was offered and is not delivered yet.
type download struct {
	Section
	buffer    *buffer
	users     atomic.Int32 // of buffer: the job and the Receiver
	cancel    func()
	appends   []*message.RaftMessage // nil until the job has succeeded
	delivered int
}

// leave frees the buffer after its last user.
func (d *download) leave() {
	if d.users.Add(-1) == 0 {
		d.buffer.free()
	}
}

// NewReceiver returns the receiver of a link, whose actor owns box.
func (s *Service) NewReceiver(link Link, box *ask.Box) *Receiver {
	return &Receiver{service: s, link: link, box: box, first: 1, downloads: map[uint64]*download{}, recalled: map[wal.GroupID]uint64{}}
}

// Offer handles a message of the peer's Sender.
func (r *Receiver) Offer(o *Offer) error {
	if o.Stream != r.stream {
		r.Reset()
		r.stream = o.Stream
	}
	if r.refused {
		return nil
	}
	maps.Copy(r.recalled, o.Recalled)
	s := o.Section
	if s == nil {
		return nil
	}
	fits := s.Size > tagSize && s.Size <= 2*config.MaxTransitObject && s.SpanMs >= 0 && s.SpanMs <= config.TransitInterval.Milliseconds()
	if !fits || s.First < r.first || r.downloads[s.First] != nil || !strings.HasPrefix(s.Object, objectstore.TransitDir) {
		return ErrInvalidOffer
	}
	r.download(s)
	return nil
}

func (r *Receiver) download(s *Section) {
	e := r.service.node.Env
	if e.Objects == nil {
		r.refuse(&Receipt{Error: errNoStore.Error()})
		return
	}
	buffer := r.service.allocate(s.Size, 0)
	if buffer == nil {
		r.refuse(&Receipt{NoMemory: true})
		return
	}
	d := &download{Section: *s, buffer: buffer}
	d.users.Store(2)
	r.downloads[s.First] = d
	d.cancel = e.Objects.Go(objectstore.Transit, func(ctx context.Context) {
		appends, err := r.fetch(ctx, d)
		d.leave()
		r.box.Post(func() { r.downloaded(d, appends, err) })
	})
}

// fetch is the job of a download.
func (r *Receiver) fetch(ctx context.Context, d *download) ([]*message.RaftMessage, error) {
	if err := r.service.node.Env.Objects.ReadAt(ctx, d.Object, d.buffer.Payload, d.Offset); err != nil {
		return nil, err
	}
	data, err := unseal(d.buffer.Payload, d.Key)
	if err != nil {
		return nil, fmt.Errorf("object %s is corrupt: %w", d.Object, err)
	}
	return r.link.Decode(data)
}

func (r *Receiver) downloaded(d *download, appends []*message.RaftMessage, err error) {
	switch {
	case r.downloads[d.First] != d: // its stream has ended
	case err != nil:
		r.refuse(&Receipt{Error: err.Error()})
	default:
		d.appends = appends
		r.ready += d.Size
		if !r.pacing.Pending() {
			r.deliver()
		}
	}
}

// deliver passes on the next piece of the stream if it is downloaded, and plans the one after it.
func (r *Receiver) deliver() {
	d := r.downloads[r.first]
	if d == nil || d.appends == nil {
		return
	}
	var bytes int64
	for d.delivered < len(d.appends) && bytes < deliveryPiece {
		m := d.appends[d.delivered]
		if d.First+uint64(d.delivered) > r.recalled[m.Group] {
			bytes += PayloadOf(m)
			r.link.Deliver(m)
		}
		d.delivered++
	}
	// A section is spread over most of the time that it took to gather, and faster if others are waiting.
	pause := time.Duration(d.SpanMs*bytes) * time.Millisecond / time.Duration(r.ready) * 3 / 4
	if d.delivered == len(d.appends) {
		r.finish(d)
	}
	r.pacing = r.box.After(pause, r.deliver)
}

func (r *Receiver) finish(d *download) {
	delete(r.downloads, d.First)
	d.leave()
	r.ready -= d.Size
	r.first += uint64(len(d.appends))
	maps.DeleteFunc(r.recalled, func(_ wal.GroupID, through uint64) bool { return through < r.first })
	r.link.Receipt(&Receipt{Stream: r.stream, Through: r.first - 1})
}

// refuse ends the stream, and has the Sender fall back.
func (r *Receiver) refuse(why *Receipt) {
	why.Stream = r.stream
	r.link.Receipt(why)
	r.Reset()
	r.stream, r.refused = why.Stream, true
}

// Reset drops all downloads. The link calls it when its connection ends.
func (r *Receiver) Reset() {
	for _, first := range slices.Sorted(maps.Keys(r.downloads)) {
		r.downloads[first].cancel()
		r.downloads[first].leave()
	}
	clear(r.downloads)
	clear(r.recalled)
	r.pacing.Cancel()
	r.stream, r.refused = 0, false
	r.first, r.ready = 1, 0
}
