package transit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

const (
	// maxAppend limits the entries of one append.
	maxAppend = config.MaxTransitObject - 64<<10
	// demandOver is the time over which a node measures whether it has enough traffic.
	demandOver = time.Second
	// creditObjects is for how many objects of the minimum size earlier large ones may pay.
	creditObjects = 8

	// deleteAfter is how long after its upload an object is deleted. No Sender waits for it that long.
	deleteAfter = confirmWithin + 500*time.Millisecond
	// requestTimeout bounds uploads and deletions. It lets a slow upload end, since a canceled one may still create its
	// object after the deletion.
	requestTimeout = 5 * time.Second
)

var errTimeout = fmt.Errorf("%w: no response within %v", objectstore.ErrUnavailable, requestTimeout)

// parcel is a Sender's message to the Packer: consecutive appends of a stream.
type parcel struct {
	stream  *stream
	first   uint64
	appends []encoded
}

type encoded struct {
	parts [][]byte
	size  int64
}

// demand is a Sender's message to the Packer: bytes that went directly because Service.open was false.
type demand struct{ bytes int64 }

// draft is a section before its upload.
type draft struct {
	Section
	stream *stream
	parts  [][]byte
}

// Packer is the actor that uploads and deletes a node's objects. It gets only what the Senders have queued.
type Packer struct {
	service *Service
	box     *ask.Box
	random  *rand.Rand

	drafts []*draft // of the next object
	size   int64
	began  time.Duration
	due    ask.Handle
	// credit is by how much recent objects exceeded the minimum size, so that one small object causes no fallback.
	credit int64

	// While Service.open is false, demand sums the bytes that ask for the store. pause keeps producers that slow down in
	// the store, and speed up outside it, from switching back and forth.
	demand      int64
	demandSince time.Duration
	pause       Pause
}

func newPacker(s *Service) *Packer {
	return &Packer{service: s, box: s.node.NewBox(), random: s.node.Env.NewRand()}
}

// Receive implements actor.Actor.
func (p *Packer) Receive(ctx actor.Context) {
	if p.box.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		p.box.Every(reportEvery, (&reporter{service: p.service}).report)
		if p.service.node.Env.Objects != nil {
			p.planSweep(nil)
		}
	case *actor.Stopping:
		p.box.Close()
	case *demand:
		p.noteDemand(m.bytes)
	case *parcel:
		for i, e := range m.appends {
			p.add(m.stream, m.first+uint64(i), e)
		}
	}
}

// noteDemand opens the store to all links at once, when together they fill objects of the minimum size.
func (p *Packer) noteDemand(bytes int64) {
	now := p.service.now()
	p.demand += bytes
	elapsed := now - p.demandSince
	if elapsed < demandOver {
		return
	}
	if p.demand >= p.service.minObject*elapsed.Milliseconds()/config.TransitInterval.Milliseconds() && !p.pause.Active(now) {
		p.service.open.Store(true)
		p.credit = creditObjects * p.service.minObject // producers need a moment to fill larger batches
	}
	p.demand, p.demandSince = 0, now
}

func (p *Packer) add(of *stream, number uint64, e encoded) {
	// What the Senders leave of the share must fit two uploads.
	limit := min(config.MaxTransitObject, max(p.service.node.Budget.Transit()/16, 2*p.service.minObject))
	if len(p.drafts) > 0 && p.size+e.size+tagSize > limit {
		p.pack()
	}
	if len(p.drafts) == 0 {
		p.began = p.service.now()
		p.due = p.box.After(config.TransitInterval, p.pack)
	}
	i := slices.IndexFunc(p.drafts, func(d *draft) bool { return d.stream == of })
	if i < 0 {
		i = len(p.drafts)
		p.drafts = append(p.drafts, &draft{Section: Section{First: number, Size: tagSize}, stream: of})
		p.size += tagSize
	}
	d := p.drafts[i]
	d.parts = append(d.parts, e.parts...)
	d.Size += e.size
	p.size += e.size
}

// pack uploads the gathered appends, or has their Senders fall back.
func (p *Packer) pack() {
	s := p.service
	drafts := slices.DeleteFunc(p.drafts, func(d *draft) bool { return d.stream.ended.Load() })
	p.drafts, p.size = nil, 0
	p.due.Cancel()
	if len(drafts) == 0 {
		return
	}
	key := fmt.Sprintf("%s%d/%016x%016x", objectstore.TransitDir, s.node.View.NodeID, p.random.Uint64(), p.random.Uint64())
	var size int64
	for _, d := range drafts {
		d.Object, d.Offset = key, size
		d.SpanMs = min(s.now()-p.began, config.TransitInterval).Milliseconds()
		size += d.Size
	}
	p.credit = min(p.credit+size-s.minObject, creditObjects*s.minObject)
	switch {
	case p.credit < 0:
		if s.open.Swap(false) {
			p.pause.Begin(s.now())
		}
		fail(drafts, message.RouteSmall, nil)
	case s.node.Env.Objects == nil:
		fail(drafts, message.RouteStoreFailed, errNoStore)
	default:
		p.upload(key, size, drafts)
	}
}

func (p *Packer) upload(key string, size int64, drafts []*draft) {
	buffer := p.service.allocate(size, size) // the store's client copies it
	if buffer == nil {
		fail(drafts, message.RouteCapacity, nil)
		return
	}
	objects := p.service.node.Env.Objects
	p.request(func(ctx context.Context) error {
		defer buffer.free()
		for _, d := range drafts {
			d.sealInto(buffer.Payload[d.Offset : d.Offset+d.Size])
		}
		return objects.Put(ctx, key, size, bytes.NewReader(buffer.Payload))
	}, func(err error) {
		if err == nil {
			notify(drafts, func(s *Sender, d *draft) { s.stored(d.stream, &d.Section) })
		} else {
			fail(drafts, message.RouteStoreFailed, err)
		}
		p.box.After(deleteAfter, func() { p.delete(key, drafts, err == nil) }) // a failed Put may have taken effect
	})
}

func (d *draft) sealInto(section []byte) {
	rest := section
	for _, part := range d.parts {
		rest = rest[copy(rest, part):]
	}
	d.parts = nil
	d.Key = seal(section)
}

// delete removes an object. If one that was stored cannot be removed, its links pause, or the store would keep all
// traffic.
func (p *Packer) delete(key string, drafts []*draft, stored bool) {
	objects := p.service.node.Env.Objects
	p.request(func(ctx context.Context) error { return objects.Delete(ctx, key) }, func(err error) {
		if stored && err != nil && !errors.Is(err, objectstore.ErrNotFound) {
			notify(drafts, func(s *Sender, _ *draft) { s.fallBack(message.RouteStoreFailed, err) })
		}
	})
}

// request runs a job for at most requestTimeout, and then calls done inside the actor.
func (p *Packer) request(job func(context.Context) error, done func(error)) {
	var deadline ask.Handle
	cancel := p.service.node.Env.Objects.Go(objectstore.Transit, func(ctx context.Context) {
		err := job(ctx)
		p.box.Post(func() {
			if !deadline.Pending() && errors.Is(err, context.Canceled) {
				err = errTimeout
			}
			deadline.Cancel()
			done(err)
		})
	})
	deadline = p.box.After(requestTimeout, cancel)
}

// notify calls f for each draft, inside the actor of its Sender.
func notify(drafts []*draft, f func(*Sender, *draft)) {
	for _, d := range drafts {
		sender := d.stream.sender
		sender.box.Post(func() { f(sender, d) })
	}
}

func fail(drafts []*draft, cause message.Route, err error) {
	notify(drafts, func(s *Sender, d *draft) { s.failed(d.stream, cause, err) })
}
