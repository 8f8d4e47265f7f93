package restproxy

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

const (
	typeV2 = "application/vnd.kafka.v2+json"
	typeV3 = "application/json"

	writeTimeout = 30 * time.Second
)

// response writes JSON in pieces, since the messages of many failed records can be much larger than their request. Write
// errors are ignored: they mean that the client has disconnected, which the next read or the request's context reports.
type response struct {
	w       http.ResponseWriter
	status  int
	started bool
	buffer  []byte
}

func newResponse(w http.ResponseWriter, r *http.Request, status int) *response {
	kind := typeV2
	if strings.Contains(r.URL.Path, "/v3/") || r.Header.Get("Accept") == typeV3 {
		kind = typeV3
	}
	w.Header().Set("Content-Type", kind)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	return &response{w: w, status: status}
}

func (o *response) raw(text string) *response {
	o.buffer = append(o.buffer, text...)
	return o
}

func (o *response) number(n int64) *response {
	o.buffer = strconv.AppendInt(o.buffer, n, 10)
	return o
}

func (o *response) schemaID(id int32) *response {
	if id == 0 {
		return o.raw("null")
	}
	return o.number(int64(id))
}

func (o *response) quoted(text string) *response {
	o.buffer, _ = jsontext.AppendQuote(o.buffer, text) // invalid UTF-8 is replaced
	return o
}

// element begins the array element at index, with a comma unless it is the first.
func (o *response) element(index int) *response {
	o.spill()
	if index > 0 {
		o.raw(",")
	}
	return o
}

// problem adds the members that describe a failure.
func (o *response) problem(code int, message string) *response {
	return o.raw(`"error_code":`).number(int64(code)).raw(`,"message":`).quoted(message)
}

// spill writes the buffer if it is full.
func (o *response) spill() {
	if len(o.buffer) >= memoryStep {
		o.write()
	}
}

func (o *response) write() {
	_ = http.NewResponseController(o.w).SetWriteDeadline(time.Now().Add(writeTimeout))
	if !o.started {
		o.started = true
		o.w.WriteHeader(o.status)
	}
	_, _ = o.w.Write(o.buffer)
	o.buffer = o.buffer[:0]
}

func (o *response) end() {
	if !o.started {
		o.w.Header().Set("Content-Length", strconv.Itoa(len(o.buffer)))
	}
	o.write()
}

func writeFailure(w http.ResponseWriter, r *http.Request, f *failure) {
	if f.status == http.StatusServiceUnavailable {
		w.Header().Set("Connection", "close") // a load balancer may then choose another node
	}
	newResponse(w, r, f.status).raw("{").problem(f.code, f.message).raw("}").end()
}

func writeJSON[T any](c *call, body T) *failure {
	text, err := json.Marshal(body)
	if err != nil {
		panic("BUG: a listing cannot be encoded: " + err.Error())
	}
	o := newResponse(c.w, c.r, http.StatusOK)
	o.buffer = text
	o.end()
	return nil
}
