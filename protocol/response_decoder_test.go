package protocol

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// withElements gives every array one element.
func withElements(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			withElements(v.Field(i))
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		withElements(v.Index(0))
	}
}

func FuzzResponseDecoder(f *testing.F) {
	var d ResponseDecoder
	for _, s := range requestSchemas {
		for version := s.valid.from; version < s.valid.end; version++ {
			resp := kmsg.ResponseForKey(s.key)
			withElements(reflect.ValueOf(resp).Elem())
			resp.SetVersion(version)
			frame := slices.Concat(EncodeResponse(7, resp)...)
			if err := d.Decode(frame, 7, resp, 1<<20); err != nil {
				f.Error(err)
			}
			if d.Decode(frame[:len(frame)-1], 7, resp, 1<<20) == nil || d.Decode(frame, 8, resp, 1<<20) == nil {
				f.Errorf("%s v%d: accepted a truncated frame or a wrong correlation id", s.name, version)
			}
			f.Add(s.key, version, frame)
		}
	}
	f.Fuzz(func(_ *testing.T, key, version int16, frame []byte) {
		if resp := kmsg.ResponseForKey(key); resp != nil {
			resp.SetVersion(version)
			_ = d.Decode(frame, 7, resp, 1<<20) // it must neither panic nor hang
		}
	})
}

func TestResponseDecoderKeepsItsBudget(t *testing.T) {
	frame := slices.Concat(EncodeResponse(1, &kmsg.ListGroupsResponse{Version: 4, Groups: make([]kmsg.ListGroupsResponseGroup, 50_000)})...)
	resp := &kmsg.ListGroupsResponse{Version: 4}
	if err := new(ResponseDecoder).Decode(frame, 1, resp, 1<<20); err == nil || !strings.Contains(err.Error(), "memory") || resp.Groups != nil {
		t.Errorf("decoded %d groups: %v", len(resp.Groups), err)
	}
}
