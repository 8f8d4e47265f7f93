package remoteio

import (
	"fmt"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
)

const (
	// A reader has up to maxAhead bytes downloaded ahead of it: enough for 1 GB/s if a request takes 50 ms. The window
	// doubles each time the reader has to wait, so that a slow reader, or a look at a few records, costs little.
	maxAhead = 64 << 20
	// aheadDownloads is the number of queued and running downloads at which read-ahead stops. The rest of the Download
	// lane is reserved for waiting readers.
	aheadDownloads = 14
	// aheadEntries bounds the search for something to read ahead.
	aheadEntries = 16
)

// getter returns the entry with a key, and may create it. of is as for enqueue.
type getter func(k key, o *remote.Object, of *remote.Index) *entry

// demand is the getter for what a reader needs now.
func (r *Reader) demand(k key, o *remote.Object, of *remote.Index) *entry {
	e := r.cache.entries[k]
	if e == nil {
		r.misses.Inc()
		e = r.enqueue(k, o, of)
	}
	switch e.state {
	case active, spent:
		r.cache.move(e, active, r.now)
	case queued, loading:
		e.used, e.awaited = r.now, true
	}
	return e
}

// prefetch is the getter for what a reader may need soon. It returns nil if there is no room.
func (r *Reader) prefetch(k key, o *remote.Object, of *remote.Index) *entry {
	if e := r.cache.entries[k]; e != nil {
		return e
	}
	if r.crowded() || r.cache.lists[queued].Len()+r.cache.lists[loading].Len() >= aheadDownloads {
		return nil
	}
	return r.enqueue(k, o, of)
}

// objectAt returns the object that covers offset and its head entry, or nil beyond the end of list. It descends into
// pages, and stops at a page that is not loaded yet. The entry is nil if enter rejects the object or get returns nil.
func objectAt(list []remote.Object, offset int64, get getter, enter func(*remote.Object) bool) (
	*remote.Object, *entry, error,
) {
	for {
		i := remote.Find(list, offset)
		if i == len(list) {
			return nil, nil, nil
		}
		o := &list[i]
		if o.Base > offset {
			return nil, nil, fmt.Errorf("no object has offset %d; the next one is %s", offset, o.Name())
		}
		if !enter(o) {
			return o, nil, nil
		}
		e := get(keyOf(o, head, false), o, nil)
		if e == nil {
			return o, nil, nil
		}
		if !e.loaded() || !o.IsPage() {
			return o, e, e.err
		}
		list = e.page
	}
}

func always(*remote.Object) bool { return true }

// chunkOf returns the entry with the first batch from an offset on, given the loaded head of an object that has one. A
// crowded cache uses small chunks: large ones would be evicted before they are read to the end.
func (r *Reader) chunkOf(h *entry, offset int64, get getter) *entry {
	if h.chunk != nil {
		return h
	}
	x, small := h.index, h.index.Small()
	k, smallKey := keyOf(&h.object, x.ChunkAt(offset), false), keyOf(&h.object, small.ChunkAt(offset), true)
	if r.cache.entries[k] == nil && (r.crowded() || r.cache.entries[smallKey] != nil) {
		k, x = smallKey, small
	}
	return get(k, &h.object, x)
}

// next returns the end offset of the entry's chunk or, for a head, of its object.
func (e *entry) next() int64 {
	if e.of == nil {
		return e.object.Next
	}
	_, next := e.of.ChunkOffsets(e.key.chunk)
	return next
}

// walk returns the entry with the first batch in [from, to), or the one that must be loaded before that is known.
// It returns nil if there is no such batch, or if get does.
func (r *Reader) walk(list []remote.Object, from, to int64, get getter) (*entry, error) {
	for from < to {
		o, e, err := objectAt(list, from, get, always)
		if e == nil || !e.loaded() {
			return e, err
		}
		if from >= o.Next-o.Gap {
			from = o.Next
			continue
		}
		e = r.chunkOf(e, from, get)
		if e == nil {
			break
		}
		return e, e.err
	}
	return nil, nil
}

// chunkAt is walk for a reader that needs the batch now.
func (r *Reader) chunkAt(list []remote.Object, from, to int64) (*entry, error) {
	return r.walk(list, from, to, r.demand)
}

// readAhead starts the downloads that follow the entry which a reader is at.
func (r *Reader) readAhead(c *message.RemoteRange, at *entry) {
	if at.of == nil && (at.object.IsPage() || at.object.Size > wholeSize) {
		return // it is not known yet where the reader is
	}
	window := min(int64(remote.ChunkSize)<<at.stalls, maxAhead)
	e := at
	stalls := at.stalls
	if at.awaited && window < maxAhead {
		stalls++
	}
	for range min(2<<at.stalls, aheadEntries) {
		e, _ = r.walk(c.Objects, e.next(), c.To, r.prefetch)
		if e == nil || e.object.IsPage() {
			return
		}
		e.stalls = max(e.stalls, stalls)
		size := e.size
		if e.of == nil && e.chunk == nil { // for an index, count the whole object
			size = e.object.Size
		}
		window -= size
		if window < remote.SmallChunkSize {
			return
		}
	}
}

// read returns the cached batches at the start of the requested range. It never waits for a download.
func (r *Reader) read(m *message.ReadRemote) *message.ColdRead {
	out := &message.ColdRead{Answered: message.Answered{Token: m.Token}}
	if r.overRate() { // also after RemoteReady, or all readers that waited would get a response at once
		r.throttled.Inc()
		out.Pending = true
		return out
	}
	c, size := &m.Range, 0
	r.group = c.Group
	var at *entry
	lastAbort := int64(-1) // the offset of the last marker of out.Aborted
	for from, more := c.From, true; more; {
		e, err := r.chunkAt(c.Objects, from, c.To)
		if e == nil || !e.loaded() {
			if len(out.Batches) == 0 {
				out.Pending, out.Err = e != nil && err == nil, err
			}
			break
		}
		begin := from
		for h, b := range e.chunk.Batches(from) {
			// A gap may have held an abort marker. Without it, clients drop that producer's records up to the end of
			// the response, so the response ends here.
			mayLackMarker := from <= lastAbort && from < int64(h.BaseOffset)
			fits := size+len(b) <= m.MaxBytes || (size == 0 && m.MinOne)
			more = int64(h.BaseOffset) < c.To && fits && !mayLackMarker
			if !more {
				break
			}
			out.Batches = append(out.Batches, b)
			size += len(b)
			from = int64(h.NextOffset())
		}
		if c.ReadCommitted && from > begin {
			for _, a := range e.chunk.Aborted(begin, from) {
				out.Aborted = append(out.Aborted, message.AbortedTransaction{ProducerID: kafka.ProducerID(a.Producer),
					FirstOffset: kafka.Offset(a.First)})
				lastAbort = max(lastAbort, a.Last)
			}
		}
		at = e
		if more {
			r.cache.move(e, spent, r.now)
		}
	}
	if at != nil {
		r.readAhead(c, at)
	}
	if size > 0 {
		r.detach(out, size)
		r.turns.end(m.PID.GetId())
	}
	return out
}

// detach copies the batches of a reply out of the cache, so that a slow client pins no chunk.
func (r *Reader) detach(out *message.ColdRead, size int) {
	buffer := r.node.Env.Buffer(size)
	rest := buffer.Payload
	for i, b := range out.Batches {
		n := copy(rest, b)
		out.Batches[i], rest = rest[:n:n], rest[n:]
	}
	out.Held, out.Free = cap(buffer.Payload), buffer.Free
	r.throttle.charge(&r.node.Config().RemoteFetch, r.now, size)
	r.node.Pace(background.RemoteSend, size) // delays later readers
	r.served.Add(size)
	r.hits.Inc()
}
