package restproxy

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/klauspost/compress/gzip"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/httpserver"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// A body gets readTimeout, and a second more for each slowestRead bytes.
	readTimeout = 10 * time.Second
	slowestRead = 256 << 10
	// kafkaTimeout is how long a node may take to answer a Kafka request.
	kafkaTimeout = produceTimeout + 2*time.Second
)

var errCanceled = fail(http.StatusServiceUnavailable, "the request was canceled")

// call is one HTTP request.
type call struct {
	*Proxy
	port   *httpserver.Server
	base   string // the path before the route
	w      http.ResponseWriter
	r      *http.Request
	caller *httpserver.Caller
	topic  string
	v3     bool

	user                 string // the user whose memory share is charged
	input, charged, held int64  // bytes set by hold, added by charge, and reserved in total
	schemas              map[schemaChoice]foundSchema
}

func (c *call) serve(methods map[string]func(*call) *failure) *failure {
	handle := methods[strings.Replace(c.r.Method, http.MethodHead, http.MethodGet, 1)]
	if handle == nil {
		allowed := strings.Join(slices.Sorted(maps.Keys(methods)), ", ")
		c.w.Header().Set("Allow", allowed)
		return fail(http.StatusMethodNotAllowed, "this route takes only %s", allowed)
	}
	if !c.running.TryRLock() {
		return errStopping
	}
	defer c.running.RUnlock()
	if c.port.Auth.Authenticates() {
		c.user = c.caller.Subject.Principal
	}
	defer func() { c.memory.resize(c.user, c.held, 0) }()
	return handle(c)
}

func (c *call) contentType() string {
	kind, _, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	return kind
}

// admit decides whether the caller may send records to the topic. The leaders decide again, but by then the body has
// been read.
func (c *call) admit() *failure {
	if c.r.ContentLength > c.memory.maxBody() {
		return c.tooLarge()
	}
	if reason := cluster.CheckTopicName(c.topic); reason != "" {
		return c.noTopic()
	}
	if err := c.caller.Authorize(writeTopic, c.topic); err != nil {
		return guardFailure(httpserver.StatusOf(err), err.Error())
	}
	return c.awaitQuota(time.Now().Add(maxWait))
}

func (c *call) noTopic() *failure {
	return fail(c.byVersion(codeNoTopic, codeNoTopicV3), "topic %.250q does not exist", c.topic)
}

func (c *call) tooLarge() *failure {
	return fail(http.StatusRequestEntityTooLarge, "the body exceeds %s; send fewer records at a time",
		budget.Size(c.memory.maxBody()))
}

// encoding returns the Content-Encoding, or "" for none.
func (c *call) encoding() string {
	return strings.TrimSuffix(strings.ToLower(c.r.Header.Get("Content-Encoding")), "identity")
}

// readBody admits the call, and returns its whole body.
func (c *call) readBody() ([]byte, *failure) {
	encoding := c.encoding()
	if encoding != "" && encoding != "gzip" {
		return nil, fail(http.StatusUnsupportedMediaType, "unsupported Content-Encoding; use gzip, or none")
	}
	if f := c.admit(); f != nil {
		return nil, f
	}
	limit := c.memory.maxBody()
	size := c.r.ContentLength
	expected := c.r.ContentLength
	if size < 0 || encoding != "" {
		size, expected = memoryStep, limit
	}
	// A slow upload must leave memory for the others, so a large body gets only its buffer until it is complete.
	if f := c.hold(min(bodyCopies*size, limit)); f != nil {
		return nil, f
	}
	timeout := readTimeout + time.Duration(expected/slowestRead)*time.Second
	if c.r.ContentLength != 0 { // without a body, the deadline would hit net/http's own read
		_ = http.NewResponseController(c.w).SetReadDeadline(time.Now().Add(timeout)) // fails if the client has left
	}
	var source io.Reader = http.MaxBytesReader(c.w, c.r.Body, limit)
	if encoding != "" {
		unzipped, err := gzip.NewReader(source)
		if err != nil {
			return nil, c.readFailure(err)
		}
		source = unzipped
	}
	body := make([]byte, 0, size+1) // one more, to see the end
	for {
		n, err := source.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case int64(len(body)) > limit:
			return nil, c.tooLarge()
		case err == io.EOF:
			return bytes.TrimPrefix(body, []byte(byteOrderMark)), c.hold(bodyCopies * int64(len(body)))
		case err != nil:
			return nil, c.readFailure(err)
		case len(body) == cap(body):
			size = min(2*size, limit)
			if f := c.hold(min(bodyCopies*size, limit)); f != nil {
				return nil, f
			}
			body = append(make([]byte, 0, size+1), body...)
		}
	}
}

func (c *call) readFailure(err error) *failure {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return c.tooLarge()
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fail(http.StatusRequestTimeout, "the body arrived too slowly; send fewer records at a time")
	}
	return fail(http.StatusBadRequest, "cannot read the body: %v", err)
}

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID(auth.ProxyClientID))

// ask sends a Kafka request to this node on behalf of the caller.
func (c *call) ask(req kmsg.Request) (kmsg.Response, *failure) {
	resp, refusal := c.request(time.Now().Add(maxWait), c.node.Self(), req, 0)
	if refusal != nil {
		return nil, kafkaFailure(refusal.Code, refusal.Message)
	}
	return resp, nil
}

// request sends a Kafka request, which must have a flexible version, to a node on behalf of the caller. It first waits out
// the caller's throttle time, or fails if that ends after the deadline. size is the approximate size of the records. The
// codes BrokerNotAvailable and ThrottlingQuotaExceeded mean that the request was not started.
func (c *call) request(deadline time.Time, to wal.ReplicaID, req kmsg.Request, size int) (kmsg.Response, *extension.Error) {
	if f := c.awaitQuota(deadline); f != nil {
		return nil, extension.Errorf(kerror.ThrottlingQuotaExceeded, "%s", f.message)
	}
	resp, left, refusal := c.send(to, req, size)
	if left > 0 {
		c.pauses.set(c.caller.Subject.Principal, to, left)
	}
	if left > 0 && refusal != nil { // throttled because of a concurrent request, or through another node
		return c.request(deadline, to, req, size)
	}
	return resp, refusal
}

// send makes one attempt at a request, and also returns the node's throttle time.
func (c *call) send(to wal.ReplicaID, req kmsg.Request, size int) (_ kmsg.Response, left time.Duration, _ *extension.Error) {
	const lengthPrefix = 4
	subject, system := c.caller.Subject, c.node.Runtime.System
	frame := formatter.AppendRequest(make([]byte, 0, size+512), req, 0)[lengthPrefix:]
	future := actor.NewFuture(system, kafkaTimeout)
	server, build := peerlink.ClientRequest.Route(future.PID(), c.node, to, kafkaTimeout,
		peerlink.ProxiedRequest{Principal: subject.Principal, Claim: subject.Claim, Host: subject.Host, Frame: frame})
	system.Root.Send(server, build(message.ReplyTo{PID: future.PID()}))
	reply, _ := future.Result() // nil after the timeout
	frame, err := peerlink.ClientRequest.Outcome(reply)
	if refusal, ok := errors.AsType[*extension.Error](err); ok {
		if refusal.Code == kerror.ThrottlingQuotaExceeded {
			left, _ = time.ParseDuration(refusal.Message) // 0 for another text
		}
		return nil, left, refusal
	}
	resp, r := req.ResponseKind(), kbin.Reader{Src: frame}
	r.Int32() // the correlation id
	kmsg.SkipTags(&r)
	if err := errors.Join(err, resp.ReadFrom(r.Src)); err != nil {
		return nil, 0, extension.Errorf(kerror.UnknownServerError, "no valid response: %v", err)
	}
	if t, ok := resp.(kmsg.ThrottleResponse); ok {
		millis, _ := t.Throttle()
		left = time.Duration(millis) * time.Millisecond
	}
	return resp, left, nil
}

// sleep waits for d, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
