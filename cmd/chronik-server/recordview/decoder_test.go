package recordview

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

func TestDecoderDoesNotGuessTheContext(t *testing.T) {
	for status, want := range map[int]string{404: "1", 403: "1", 503: ""} {
		d := NewDecoder(schemaclient.New(func(_ context.Context, r schemaapi.Request) (schemaapi.Response, error) {
			if strings.Contains(r.Path, "/versions") {
				return schemaapi.Response{Status: status, Body: []byte("no")}, nil
			}
			return schemaapi.Response{Status: 200, Body: []byte(`{"schema":"\"long\""}`)}, nil
		}), Options{})
		synctest.Test(t, func(t *testing.T) {
			if got := d.View(t.Context(), &admin.Record{Value: []byte{0, 0, 0, 0, 1, 2}}).Value(); string(got.JSON) != want {
				t.Errorf("status %d: got %+v", status, got)
			}
		})
	}
}

func TestDecoderCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests, outage := 0, errors.New("down")
		d := NewDecoder(schemaclient.New(func(context.Context, schemaapi.Request) (schemaapi.Response, error) {
			requests++
			return schemaapi.Response{Status: 200, Body: []byte(`{"schema":"\"long\""}`)}, outage
		}), Options{Context: ":.c:", CacheBytes: 20 * entryOverhead})
		decode := func(id int32) *Decoded {
			return d.View(t.Context(), &admin.Record{Value: append(schema.AppendPrefix(nil, schema.Avro, id, nil), 2)}).Value()
		}
		if decode(0) != nil || !schemaclient.Unavailable(decode(1).Cause) || decode(2).Error == "" || requests != 1 {
			t.Fatalf("%d requests during an outage", requests)
		}
		outage = nil
		<-time.After(retryAfter)
		for i := range int32(200) {
			if got := decode(1 + i/2); string(got.JSON) != "1" {
				t.Fatalf("got %+v", got)
			}
		}
		if requests != 101 || len(d.cache) > 20 {
			t.Errorf("%d requests, %d entries", requests, len(d.cache))
		}
	})
}

func TestBinaryHeaderNameIsNotReplaced(t *testing.T) {
	columns, _ := ParseColumns("headers")
	v := NewDecoder(nil, Options{}).View(t.Context(), &admin.Record{Headers: []admin.Header{{Key: admin.Bytes("\xffa")}}})
	if text, err := columns[0].Text(v); err == nil || !strings.Contains(err.Error(), `"\xffa"`) {
		t.Errorf("got %q and %v", text, err)
	}
}
