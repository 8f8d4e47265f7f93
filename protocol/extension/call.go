package extension

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// MaxRequest is the highest size limit of a call that carries no schema, in bytes.
const MaxRequest = 64 << 10

// None is the request or response of a call that has none.
type None struct{}

// Call defines an admin call. Its request and response travel as JSON.
type Call[Req, Resp any] struct {
	Name string
	Via  *Carrier
	// OnCluster is the operation that the caller needs on the cluster; 0: none. It is checked before decoding.
	OnCluster acl.Operation
	// Needs are permissions on resources that the request names.
	Needs []Need[Req]
	// Event is the action in the audit log, or "" for a call that only reads.
	Event string
	// Target returns the subject of the audit event; nil: the cluster. It must not return secrets.
	Target func(*Req) Target
	// Limit bounds the encoded request, in bytes.
	Limit int
}

// Need is a permission on a named resource.
type Need[Req any] struct {
	Operation acl.Operation
	Resource  acl.ResourceType
	// Name is nil only with a Piggyback carrier, whose API checks each resource of the Kafka request.
	Name func(*Req) string
}

// Target is the subject of an audit event.
type Target struct {
	Resource     acl.ResourceType
	Name, Detail string
}

// Do sends a call and returns its response. If the broker has answered with anything else, the error is an *Error.
func Do[Req, Resp any](ctx context.Context, to kmsg.Requestor, c *Call[Req, Resp], req Req) (Resp, error) {
	resp, _, err := Exchange(ctx, to, c, req)
	return resp, err
}

// Exchange is Do for Piggyback carriers. It also returns the Kafka response, which is nil only if none arrived.
func Exchange[Req, Resp any](ctx context.Context, to kmsg.Requestor, c *Call[Req, Resp], req Req,
) (resp Resp, outer kmsg.Response, err error) {
	request, err := c.Request(req)
	if err != nil {
		return resp, nil, err
	}
	if outer, err = to.Request(ctx, request); err != nil {
		return resp, nil, err
	}
	resp, err = c.Response(outer)
	if failure, ok := errors.AsType[*Error](err); ok && c.Via != Release {
		explain(ctx, to, c.Name, failure)
	}
	return resp, outer, err
}

// explain tells a missing call on Chronik from one on another broker, and rewrites the message.
func explain(ctx context.Context, to kmsg.Requestor, name string, e *Error) {
	e.Unknown = *e == *Unsupported(name)
	untagged := e.inferred && e.Code == kerror.ClusterAuthorizationFailed // see readInBand
	if !e.Unknown && !untagged {
		return
	}
	_, outer, _ := Exchange(ctx, to, &Call[None, string]{Name: "release", Via: Release}, None{})
	switch resp, answered := outer.(*kmsg.ApiVersionsResponse); {
	case !answered || resp.ErrorCode != 0:
	case !IsChronik(resp):
		e.Unknown, e.NotChronik = true, true
		e.Message = NeedsChronik().Message
	case e.Unknown:
		e.Message = fmt.Sprintf("%q is not supported: a node runs an older release; upgrade it", name)
	}
}

// Request returns the Kafka request that carries req.
func (c *Call[Req, Resp]) Request(req Req) (kmsg.Request, error) {
	body, err := json.Marshal(req)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the %s request: %w", c.Name, err)
	}
	return c.Via.Wrap(c.Name, body)
}

// Response reads the call's result from a Kafka response.
func (c *Call[Req, Resp]) Response(outer kmsg.Response) (resp Resp, err error) {
	body, failure := c.Via.read(c.Via.Tag, outer)
	switch {
	case failure != nil:
		return resp, failure
	case len(body) == 0:
		return resp, Unsupported(c.Name)
	}
	if err := json.Unmarshal(body, &resp); err != nil {
		return resp, Errorf(kerror.UnknownServerError, "invalid %s response: %v", c.Name, err)
	}
	return resp, nil
}

// Decode returns the request in an envelope that names this call. It shares no memory with the envelope.
func (c *Call[Req, Resp]) Decode(e Envelope) (*Req, *Error) {
	req := new(Req)
	switch {
	case e.Via.Tag != c.Via.Tag:
		return nil, Unsupported(c.Name)
	case e.Via == BackupRead && c.Via != BackupRead:
		return nil, Errorf(kerror.ClusterAuthorizationFailed, "this backup operation needs Alter on the cluster")
	case len(e.Body) > c.Limit:
		return nil, tooLarge(len(e.Body), c.Limit)
	case c.Via.Piggyback:
		return req, nil
	}
	if err := json.Unmarshal(e.Body, req); err != nil {
		return nil, malformed(err)
	}
	// Reject a request that actors could not re-encode to forward it, such as one with the time zone +24:00.
	if _, err := json.Marshal(req); err != nil {
		return nil, malformed(err)
	}
	return req, nil
}
