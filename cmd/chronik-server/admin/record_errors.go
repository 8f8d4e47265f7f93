package admin

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recordErrors captures the broker's error messages for rejected batches, which franz-go discards, for the producers of one
// topic.
type recordErrors struct {
	mu    sync.Mutex
	first map[int32]*recordError // by partition
}

type recordError struct {
	code   int16
	before int32 // valid records of the batch that precede it, and have not been explained yet
	reason string
}

// options returns the options that make a clone of cl pass its Produce responses to e.
func (e *recordErrors) options(cl *kgo.Client) []kgo.Opt {
	dial := cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error)) // includes TLS
	return []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &produceConn{Conn: conn, errors: e}, nil
	})}
}

func (e *recordErrors) add(p kmsg.ProduceResponseTopicPartition) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p.ErrorCode == 0 {
		return
	}
	// The client fails all of a partition's records with the first error that it does not retry.
	if old := e.first[p.Partition]; old != nil && !kerr.IsRetriable(kerr.ErrorForCode(old.code)) {
		return
	}
	if e.first == nil {
		e.first = map[int32]*recordError{}
	}
	e.first[p.Partition] = recordErrorOf(p)
}

// recordErrorOf returns the error of a rejected batch's first invalid record, or else that of the batch.
func recordErrorOf(p kmsg.ProduceResponseTopicPartition) *recordError {
	if len(p.ErrorRecords) == 0 {
		return &recordError{code: p.ErrorCode, reason: deref(p.ErrorMessage)}
	}
	first := p.ErrorRecords[0]
	return &recordError{p.ErrorCode, first.RelativeOffset, cmp.Or(deref(first.ErrorMessage), deref(p.ErrorMessage))}
}

// explain adds the broker's message to a record's error. It must be called in record order within a partition. later is true
// if this record is valid, and failed only because of a later one in its batch.
func (e *recordErrors) explain(partition int32, err error) (later bool, _ error) {
	refusal, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return false, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	found := e.first[partition]
	if found == nil || found.code != refusal.Code {
		return false, err
	}
	found.before--
	return found.before >= 0, explain(err, found.reason)
}

// produceConn decodes the responses that follow its first Produce request. franz-go writes each request in one call,
// produces on connections of their own, and bounds the size of responses.
type produceConn struct {
	net.Conn
	errors  *recordErrors
	version atomic.Uint32 // of Produce; 0 before the first
	pending sync.Map      // the correlation ids of Produce requests
	partial []byte
}

func (c *produceConn) Write(b []byte) (int, error) {
	r := kbin.Reader{Src: b}
	r.Int32() // the length prefix
	key := r.Int16()
	version := r.Int16()
	id := r.Uint32()
	if r.Ok() && kmsg.Key(key) == kmsg.Produce {
		c.version.Store(uint32(version))
		c.pending.Store(id, true)
	}
	return c.Conn.Write(b)
}

func (c *produceConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.version.Load() == 0 {
		return n, err
	}
	c.partial = append(c.partial, b[:n]...)
	for {
		r := kbin.Reader{Src: c.partial}
		frame := r.Bytes()
		if !r.Ok() {
			return n, err
		}
		c.decode(frame)
		c.partial = r.Src
	}
}

func (c *produceConn) decode(frame []byte) {
	r, resp := kbin.Reader{Src: frame}, kmsg.ProduceResponse{Version: int16(c.version.Load())}
	if _, ok := c.pending.LoadAndDelete(r.Uint32()); !ok {
		return // a reauthentication
	}
	if resp.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if resp.ReadFrom(r.Src) != nil {
		return // the client reports it
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			c.errors.add(p)
		}
	}
}
