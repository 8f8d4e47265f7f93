package extension

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
	"chronik/protocol/kerror"
)

// broker answers requests in memory.
type broker func(kmsg.Request) kmsg.Response

func (b broker) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	return b(req), nil
}

var double = &Call[int, int]{Name: "double", Via: Shared, Limit: 3}

func TestSharedCarrier(t *testing.T) {
	t.Parallel()
	node := broker(func(req kmsg.Request) kmsg.Response {
		e, _ := Open(req)
		n, err := double.Decode(e)
		if err != nil {
			return e.Reply(nil, err)
		}
		return e.Reply(fmt.Append(nil, *n*2), nil)
	})
	if got, err := Do(t.Context(), node, double, 999); got != 1998 || err != nil {
		t.Errorf("%d, %v", got, err)
	}
	_, err := Do(t.Context(), node, double, 1000)
	if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), "the limit is 3") {
		t.Errorf("too large: %v", err)
	}
}

func TestOnlyChronikIsToldToUpgrade(t *testing.T) {
	t.Parallel()
	chronik := func(others broker) broker {
		return func(req kmsg.Request) kmsg.Response {
			if e, _ := Open(req); e.Via == Release {
				return e.Reply([]byte(`"0.2.0"`), nil)
			}
			return others(req)
		}
	}
	refuses := chronik(func(req kmsg.Request) kmsg.Response {
		e, _ := Open(req)
		return e.Reply(nil, Unsupported(e.Name))
	})
	lists := func(keys ...kmsg.Key) broker {
		return func(req kmsg.Request) kmsg.Response {
			resp := req.ResponseKind()
			if r, ok := resp.(*kmsg.ApiVersionsResponse); ok {
				for _, key := range keys {
					r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key)})
				}
			}
			return resp
		}
	}
	kafka, first := lists(kmsg.SASLHandshake, kmsg.StreamsGroupHeartbeat), lists(kmsg.StreamsGroupHeartbeat)
	const other, older = "needs Chronik", "older release; upgrade it"
	for name, c := range map[string]struct {
		to   broker
		via  *Carrier
		code error
		text string
	}{
		"Kafka":                   {kafka, Shared, kerr.UnsupportedVersion, other},
		"Kafka, without a code":   {kafka, Provision, kerr.ClusterAuthorizationFailed, other},
		"Chronik ignores the tag": {chronik(kafka), Shared, kerr.UnsupportedVersion, older},
		"the first release":       {first, Shared, kerr.UnsupportedVersion, older},
		"Chronik lacks the call":  {refuses, Shared, kerr.UnsupportedVersion, older},
		"Chronik denies the call": {chronik(kafka), ACLControl, kerr.ClusterAuthorizationFailed, "needs ALTER"},
	} {
		_, err := Do(t.Context(), c.to, &Call[int, int]{Name: "x", Via: c.via}, 1)
		e, _ := errors.AsType[*Error](err)
		if !errors.Is(err, c.code) || !strings.Contains(e.Message, c.text) || strings.Contains(e.Message, "not Chronik, or") ||
			e.NotChronik != (c.text == other) || e.Unknown != (c.text == other || c.text == older) {
			t.Errorf("%s: %#v", name, err)
		}
	}
}

func TestDecodedRequestsEncode(t *testing.T) {
	t.Parallel()
	call := &Call[time.Time, None]{Name: "at", Via: Shared, Limit: 100}
	for zone, valid := range map[string]bool{"Z": true, "+23:59": true, "+24:00": false, "-23:60": false} {
		_, err := call.Decode(Envelope{Via: Shared, Body: []byte(`"2020-01-01T00:00:00` + zone + `"`)})
		if (err == nil) != valid || (err != nil && err.Code != kerror.InvalidRequest) {
			t.Errorf("zone %s: %v", zone, err)
		}
	}
}

// TestReleasedResponses has the fields that released clients read. "-" is an absent one.
func TestReleasedResponses(t *testing.T) {
	t.Parallel()
	denied, late := ErrorFor(kerror.ClusterAuthorizationFailed, "no"), ErrorFor(kerror.RequestTimedOut, "late")
	for _, c := range []struct {
		via  *Carrier
		tag  uint32
		err  *Error
		want string
	}{
		{BackupRead, 0x43424b, nil, `"v"`},
		{BackupAlter, 0x43424b, late, ""},
		{Provision, 0x43534543, denied, "-"},
		{Provision, 0x43534543, late, `{"Error":"late","Retriable":true,"ClusterID":"","Node":0,"Members":null,"Done":""}`},
		{ACLControl, 0x43484c, denied, "-"},
		{ACLControl, 0x43484c, late, `{"error":"late"}`},
		{Inspect, 0x6373, nil, `"v"`},
		{Health, 0x43484b, nil, `"v"`},
		{Release, 0x43484b, nil, "v"},
	} {
		var body []byte
		if c.err == nil {
			body = []byte(`"v"`)
		}
		resp := Envelope{Via: c.via, request: c.via.Key.Request()}.Reply(body, c.err)
		if got, ok := protocol.Tag(tagsOf(reflect.ValueOf(resp)), c.tag); ok == (c.want == "-") || (ok && string(got) != c.want) {
			t.Errorf("%s: %q, want %q", c.via.Key.Name(), got, c.want)
		}
		if got, err := c.via.read(c.tag, resp); !bytes.Equal(got, body) || (err == nil) != (c.err == nil) {
			t.Errorf("%s: read %q, %v", c.via.Key.Name(), got, err)
		}
	}
}

// FuzzEnvelope: a request is refused with an error that reaches the client, or decodes to the call that it is
// authorized as. No response makes the client panic.
func FuzzEnvelope(f *testing.F) {
	for i := range carriers {
		for _, seed := range []string{"", "a\n{}", "null", `{"Op":"list","oP":"delete"}`, `{"Step":"close"}`,
			`{"observeMs":1,"OBSERVEMS":null}`, `{"Error":1}`} {
			f.Add(uint8(i), []byte(seed))
		}
	}
	type request struct {
		Op, Step  string
		ObserveMs *int64 `json:"observeMs"`
	}
	f.Fuzz(func(t *testing.T, carrier uint8, value []byte) {
		via := carriers[int(carrier)%len(carriers)]
		call := &Call[request, json.RawMessage]{Via: via, Limit: 100}
		req, _ := via.Wrap("", []byte(`["g"]`))
		resp := req.ResponseKind()
		tagsOf(reflect.ValueOf(req)).Set(via.Tag, value)
		tagsOf(reflect.ValueOf(resp)).Set(via.Tag, value)
		if got, err := call.Response(resp); err == nil && !json.Valid(got) {
			t.Fatalf("response %q", got)
		}
		var r *request
		e, failure := Open(req)
		if failure == nil {
			r, failure = call.Decode(e)
		}
		if failure != nil {
			if _, err := call.Response(e.Reply(nil, failure)); !errors.Is(err, kerr.InvalidRequest) {
				t.Fatalf("%v arrived as %v", failure, err)
			}
			return
		}
		if len(e.Body) > call.Limit || (via.Tag == BackupRead.Tag && e.Name != "backup-"+r.Op) ||
			(via == Provision && e.Name != "secure-"+r.Step) ||
			(via == ACLControl && (e.Name == "acl-observe") != (r.ObserveMs != nil)) {
			t.Fatalf("%q is taken for %s", value, e.Name)
		}
	})
}
