package restproxy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"chronik/actors/node/budget"
)

// streamTimeout is how long a stream may take to complete its next record.
const streamTimeout = time.Minute

// maxStreamThrottle is the longest throttle time that a stream waits for.
const maxStreamThrottle = 24 * time.Hour

// statusDelay is how long a stream that has only had invalid records waits for the end of its body, which decides the status.
const statusDelay = 250 * time.Millisecond

// stream is a chunked request of v3. Before each read from the client, it produces and reports the records that have
// arrived. So a client may wait for each report, or send ahead.
type stream struct {
	*call
	control  *http.ResponseController
	out      *response
	buffer   []byte
	piece    bytes.Reader // the unread part of buffer
	ended    error        // of the body
	deadline time.Time    // for the next record

	group      []*entry // records without a report
	groupSize  int64
	unfinished int64 // bytes that have been read of the next record

	// refusal is the HTTP error status to send if the body ends now. It is nonzero only while the first reports are held
	// back, which lasts until sendBy; see statusDelay.
	refusal int
	sendBy  time.Time
}

func newStream(c *call) *stream {
	return &stream{call: c, control: http.NewResponseController(c.w), out: newResponse(c.w, c.r, http.StatusOK),
		buffer: make([]byte, memoryStep), deadline: time.Now().Add(streamTimeout)}
}

func (c *call) stream() *failure {
	if f := c.admit(); f != nil {
		return f
	}
	s := newStream(c)
	_ = s.control.EnableFullDuplex() // every HTTP/1 connection can
	f := s.run()
	if f != nil {
		// The rest of the body must not be awaited, or taken for the next request. Once the header is sent, only an
		// exceeded MaxBytesReader closes the connection.
		_ = s.control.SetReadDeadline(time.Now())
		_, _ = io.ReadAll(http.MaxBytesReader(c.w, io.NopCloser(strings.NewReader(" ")), 0))
	}
	switch {
	case f != nil && !s.out.started:
		return f
	case f != nil:
		s.out.raw("{").problem(f.code, f.message).raw(`,"outcome":"refused"}` + "\r\n").end()
	case !s.out.started:
		return errNoRecord
	}
	return nil
}

// run processes records until the body ends, and returns a failure if the stream ends early. Records without a report were
// not written.
func (s *stream) run() *failure {
	defer context.AfterFunc(s.stopping, func() { _ = s.control.SetReadDeadline(time.Now()) })()
	for {
		decoder := jsontext.NewDecoder(s, lenient...) // one for each record, since its buffer never shrinks
		text, err := decoder.ReadValue()
		if err == nil {
			err = s.countRecord(len(s.group))
		}
		if err != nil {
			return s.finish(err)
		}
		_, _ = s.piece.Seek(-int64(len(decoder.UnreadBuffer())), io.SeekCurrent) // those came with the last Read
		s.group = append(s.group, parseEntry(&parser{}, text))                   // a reused parser would keep the decoder's buffer
		s.groupSize += int64(len(text))
		s.unfinished = 0
	}
}

// finish sends the remaining reports after the decoder has returned err.
func (s *stream) finish(err error) *failure {
	f := s.flush()
	if f == nil && err != io.EOF {
		f = parseFailure(err, http.StatusBadRequest)
	}
	if s.refusal != 0 {
		s.out.status = s.refusal
		if f != nil {
			s.out.status = f.status
		}
		_ = s.send() // fails if the client has left
	}
	return f
}

// send writes the buffered reports to the client.
func (s *stream) send() error {
	s.out.write()
	s.out.buffer = nil
	s.refusal = 0
	return s.control.Flush()
}

// readPiece reads from the body, and meanwhile sends delayed reports when they are due. A read deadline cannot do
// that, since a timeout ends a chunked body.
func (s *stream) readPiece() (int, error) {
	if s.refusal == 0 {
		return s.r.Body.Read(s.buffer)
	}
	sent := make(chan error, 1)
	timer := time.AfterFunc(time.Until(s.sendBy), func() { sent <- s.send() })
	n, err := s.r.Body.Read(s.buffer)
	stopped := timer.Stop()
	if !stopped {
		err = cmp.Or(<-sent, err)
	}
	return n, err
}

// Read implements io.Reader for the decoder.
func (s *stream) Read(into []byte) (int, error) {
	for s.piece.Len() == 0 {
		if s.ended != nil {
			return 0, s.ended
		}
		if f := s.receive(); f != nil {
			return 0, f
		}
	}
	n, err := s.piece.Read(into)
	s.unfinished += int64(n)
	return n, err
}

func (s *stream) receive() *failure {
	if f := s.flush(); f != nil {
		return f
	}
	if limit := s.memory.maxBody(); s.unfinished > limit {
		return fail(http.StatusRequestEntityTooLarge, "a record exceeds %s", budget.Size(limit))
	}
	if f := s.hold(3*memoryStep + 2*s.unfinished); f != nil { // the decoder doubles its buffer
		return f
	}
	_ = s.control.SetReadDeadline(s.deadline) // fails if the client has left
	n := 0
	if s.stopping.Err() == nil { // otherwise the deadline has replaced that of the shutdown
		n, s.ended = s.readPiece()
	}
	switch {
	case s.stopping.Err() != nil:
		return errStopping
	case errors.Is(s.ended, os.ErrDeadlineExceeded):
		return fail(http.StatusRequestTimeout, "the stream has completed no record for %v; open a new one", streamTimeout)
	case s.unfinished == 0:
		s.piece.Reset(bytes.TrimPrefix(s.buffer[:n], []byte(byteOrderMark)))
	default:
		s.piece.Reset(s.buffer[:n])
	}
	return nil
}

// flush produces and reports the group, and then waits if the caller is over its quota.
func (s *stream) flush() *failure {
	group := s.group
	s.group = nil
	if len(group) == 0 {
		return nil
	}
	if s.out.started || s.refusal != 0 { // another request may have caused throttling, and the status can no longer say so
		if f := s.awaitQuota(time.Now().Add(maxStreamThrottle)); f != nil {
			return f
		}
	}
	caller, status, why := s.port.Reauthorize(s.r)
	if caller == nil {
		return guardFailure(status, why)
	}
	s.caller = caller
	if f := s.hold(s.input + bodyCopies*s.groupSize); f != nil {
		return f
	}
	records := s.encodeEntries(group)
	if f := s.produce(records); f != nil {
		return f
	}
	status, cause := statusOf(records)
	onlyInvalid := cause != nil && cause.invalid && !s.out.started
	s.out.status = status // sent only with the first reports; many clients chunk even a single record
	s.reportAll(s.out, group)
	s.groupSize, s.charged = 0, 0
	s.schemas = nil
	if onlyInvalid && s.out.started && s.ended == nil { // the reports have overflowed the buffer, and sent the error status
		return fail(status, "the stream begins with too many invalid records; none was written")
	}
	if onlyInvalid && !s.out.started {
		s.out.status = http.StatusOK
		if s.refusal == 0 {
			s.refusal = status
			s.sendBy = time.Now().Add(statusDelay)
		}
		s.deadline = time.Now().Add(streamTimeout)
		return nil
	}
	if err := s.send(); err != nil {
		return errCanceled
	}
	_ = s.hold(2 * memoryStep) // shrinking cannot fail
	f := s.awaitQuota(time.Now().Add(maxStreamThrottle))
	s.deadline = time.Now().Add(streamTimeout)
	return f
}
