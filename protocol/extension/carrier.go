package extension

import (
	"bytes"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
	"chronik/protocol/kerror"
)

// Carrier defines how admin calls are embedded in a tagged field of one Kafka API.
type Carrier struct {
	Key kmsg.Key
	// Tag is the tagged field of request and response. All are far above those that Kafka uses.
	Tag uint32
	// Piggyback is set if the Kafka request is served too. The field in the request is then empty.
	Piggyback bool

	// open splits the request's field into the call's name and body. write and read encode and decode the result.
	open  func(value []byte) (name string, body []byte, err *Error)
	write func(tag uint32, resp kmsg.Response, body []byte, err *Error)
	read  func(tag uint32, resp kmsg.Response) (body []byte, err *Error)
}

// Shared carries all new calls. Every broker answers DescribeCluster itself, to any client that has logged in, and
// changes nothing. The request's field has the call's name, a newline and the body. The response has a body in its
// field, or an error code and message.
var Shared = &Carrier{Key: kmsg.DescribeCluster, Tag: 0x434841, open: openShared, write: writeCoded, read: readCoded}

var carriers = []*Carrier{Shared, BackupRead, BackupAlter, Provision, ACLControl, Inspect, Health, GroupWhy, Release}

const maxName = 64

func openShared(value []byte) (string, []byte, *Error) {
	name, body, ok := bytes.Cut(value, []byte("\n"))
	if !ok || len(name) > maxName {
		return "", nil, Errorf(kerror.InvalidRequest, "malformed request: it does not begin with the name of a call")
	}
	return string(name), body, nil
}

// Wrap returns the Kafka request for an encoded call.
func (c *Carrier) Wrap(name string, body []byte) (kmsg.Request, error) {
	req := c.Key.Request()
	if err := prepare(req, body); err != nil {
		return nil, err
	}
	switch {
	case c == Shared:
		body = append([]byte(name+"\n"), body...)
	case c.Piggyback:
		body = nil
	}
	tagsOf(reflect.ValueOf(req)).Set(c.Tag, body)
	return req, nil
}

// In reports whether req, a request of the carrier's API, contains the carrier's tagged field.
func (c *Carrier) In(req kmsg.Request) bool {
	_, ok := protocol.Tag(tagsOf(reflect.ValueOf(req)), c.Tag)
	return ok
}

// Envelope is a call that has arrived, and is not decoded yet.
type Envelope struct {
	Via     *Carrier
	Name    string
	Body    []byte // points into the request
	request kmsg.Request
}

// Open extracts the admin call from a Kafka request. e.Via is nil if there is no call. It is set on error, so that the
// caller can reply.
func Open(req kmsg.Request) (e Envelope, err *Error) {
	key := kmsg.Key(req.Key())
	for _, c := range carriers {
		if c.Key != key {
			continue
		}
		if value, ok := protocol.Tag(tagsOf(reflect.ValueOf(req)), c.Tag); ok && !hasChanges(req) {
			e = Envelope{Via: c, request: req}
			e.Name, e.Body, err = c.open(value)
			break
		}
	}
	return e, err
}

// Reply returns the Kafka response with a call's result. With an error, body is usually nil.
func (e Envelope) Reply(body []byte, err *Error) kmsg.Response {
	resp := responseTo(e.request)
	e.Via.write(e.Via.Tag, resp, body, err)
	return resp
}

// Attach adds the result of a Piggyback call to the response of the Kafka request.
func (e Envelope) Attach(resp kmsg.Response, body []byte) { e.Via.write(e.Via.Tag, resp, body, nil) }

// tagsOf returns the UnknownTags of a pointer to a request or response. It uses reflection because kmsg has no accessor.
func tagsOf(message reflect.Value) *kmsg.Tags {
	return message.Elem().FieldByName("UnknownTags").Addr().Interface().(*kmsg.Tags)
}

// writeCoded and readCoded are for responses with a top-level error code.
func writeCoded(tag uint32, resp kmsg.Response, body []byte, err *Error) {
	v := reflect.ValueOf(resp)
	if err == nil {
		tagsOf(v).Set(tag, body)
		return
	}
	v.Elem().FieldByName("ErrorCode").SetInt(int64(err.Code))
	if text := v.Elem().FieldByName("ErrorMessage"); text.IsValid() && err.Message != "" {
		text.Set(reflect.ValueOf(&err.Message))
	}
}

func readCoded(tag uint32, resp kmsg.Response) ([]byte, *Error) {
	v, message := reflect.ValueOf(resp), ""
	if text := v.Elem().FieldByName("ErrorMessage"); text.IsValid() && !text.IsNil() {
		message = text.Elem().String()
	}
	body, _ := protocol.Tag(tagsOf(v), tag)
	return body, ErrorFor(kerror.Code(v.Elem().FieldByName("ErrorCode").Int()), message)
}
