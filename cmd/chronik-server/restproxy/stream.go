package restproxy

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"chronik/actors/node/budget"
)

const (
	// streamIdle is how long a stream may be silent.
	streamIdle = time.Minute
	// A stream reads aheadPieces of pieceSize while it waits for acknowledgements.
	pieceSize    = 4 << 10
	aheadPieces  = 16
	streamMemory = (aheadPieces + 8) * pieceSize
	// A group ends at groupBytes or groupRecords, even if more has arrived.
	groupBytes   = 256 << 10
	groupRecords = 1000
)

// stream is a chunked request of v3. Whenever it would wait for the client, it first produces and reports the records
// that have arrived, as a group. So a client may wait for each report, or send ahead.
type stream struct {
	*call
	out    *response
	pieces chan []byte
	ended  error // of the body; valid once pieces is closed
	piece  []byte

	group []*entry
	// These are positions in the body: of what the decoder has, of the last record's end, and of the group's start.
	read, parsed, reported int64
	largest                int64 // the decoder's buffer keeps that size
}

func (c *call) stream() *failure {
	if f := c.admit(); f != nil {
		return f
	}
	if f := c.hold(streamMemory); f != nil {
		return f
	}
	control := http.NewResponseController(c.w)
	_ = control.EnableFullDuplex()           // every HTTP/1 connection can
	_ = control.SetReadDeadline(time.Time{}) // Read has its own
	s := &stream{call: c, out: newResponse(c.w, c.r, http.StatusOK), pieces: make(chan []byte, aheadPieces)}
	quit := make(chan struct{})
	go s.receive(quit)
	f := s.run()
	close(quit)
	if f != nil {
		_ = control.SetReadDeadline(time.Now()) // ends receive
		closeAfterResponse(c.w)
	}
	for range s.pieces { // the body must not be read after the handler has returned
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

// closeAfterResponse keeps the rest of a body from being taken for the next request. Once the header is sent, only an
// exceeded MaxBytesReader has that effect.
func closeAfterResponse(w http.ResponseWriter) {
	_, _ = io.ReadAll(http.MaxBytesReader(w, io.NopCloser(strings.NewReader(" ")), 0))
}

func (s *stream) receive(quit <-chan struct{}) {
	defer close(s.pieces)
	buffer := make([]byte, pieceSize)
	for s.ended == nil {
		var n int
		n, s.ended = s.r.Body.Read(buffer)
		select {
		case s.pieces <- bytes.Clone(buffer[:n]):
		case <-quit:
			return
		}
	}
}

// run returns why the stream has ended early. No record without a report was written.
func (s *stream) run() *failure {
	body := bufio.NewReaderSize(s, 16)
	start, err := body.Peek(1)
	if err != nil && err != io.EOF {
		return parseFailure(err, http.StatusBadRequest)
	}
	if bytes.Equal(start, []byte(byteOrderMark[:1])) {
		_, _ = body.Discard(len(byteOrderMark)) // the decoder meets the same error
	}
	var p parser
	for decoder := jsontext.NewDecoder(body, lenient); ; {
		text, err := decoder.ReadValue()
		if err != nil {
			if f := s.flush(); f != nil || err == io.EOF {
				return f
			}
			return parseFailure(err, http.StatusBadRequest)
		}
		s.parsed = decoder.InputOffset()
		s.group = append(s.group, parseEntry(&p, bytes.Clone(text)))
		s.charged += recordMemory // held by the next Read
		if len(s.group) >= groupRecords || s.parsed-s.reported >= groupBytes {
			if f := s.flush(); f != nil {
				return f
			}
		}
	}
}

// Read implements io.Reader for the decoder.
func (s *stream) Read(into []byte) (int, error) {
	for len(s.piece) == 0 {
		if err := s.nextPiece(); err != nil {
			return 0, err
		}
	}
	n := copy(into, s.piece)
	s.piece = s.piece[n:]
	s.read += int64(n)
	if limit := s.memory.maxBody(); s.read-s.parsed > limit {
		return 0, fail(http.StatusRequestEntityTooLarge, "a record exceeds %s", budget.Size(limit))
	}
	if f := s.resize(); f != nil {
		return 0, f
	}
	return n, nil
}

func (s *stream) resize() *failure {
	s.largest = max(s.largest, s.read-s.parsed)
	return s.hold(streamMemory + 2*s.largest + bodyCopies*(s.read-s.reported))
}

func (s *stream) nextPiece() error {
	if len(s.pieces) == 0 {
		if f := s.flush(); f != nil {
			return f
		}
	}
	var open bool
	select {
	case s.piece, open = <-s.pieces:
	case <-s.stopping:
		return errStopping
	case <-time.After(streamIdle):
		return fail(http.StatusRequestTimeout, "the stream was silent for %v; open a new one", streamIdle)
	}
	if !open {
		return s.ended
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
	caller, status, why := s.port.Reauthorize(s.r)
	if caller == nil {
		return guardFailure(status, why)
	}
	s.caller = caller
	s.produceEntries(group)
	s.reportAll(s.out, group)
	s.out.write()
	if err := http.NewResponseController(s.w).Flush(); err != nil {
		return errCanceled
	}
	s.reported, s.charged = s.parsed, 0
	s.schemas, s.out.buffer = nil, nil
	if f := s.resize(); f != nil {
		return f
	}
	return s.awaitQuota(math.MaxInt64)
}
