package registry

import (
	"bytes"
	"reflect"
	"testing"
)

// TestReleasedFrames has the parts that package peerlink sends for the registry.
func TestReleasedFrames(t *testing.T) {
	for want, f := range map[string]*frame{
		`{"epoch":3}|{"method":"POST","path":"/x"}||a`: {Revision: revision{Epoch: 3},
			Query: &query{Method: "POST", Path: "/x", body: []byte("a")}},
		`{"epoch":3,"offset":5}||{"status":200}|b`: {Revision: revision{3, 5}, Result: &result{Status: 200, body: []byte("b")}},
		`{"epoch":3}|||`: {Revision: revision{Epoch: 3}},
	} {
		m := f.encode()
		if got := string(bytes.Join([][]byte{m.Revision, m.Query, m.Result, m.Body}, []byte("|"))); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if again, err := decodeFrame(&m); err != nil || !reflect.DeepEqual(again, f) {
			t.Errorf("%s is decoded as %+v, %v", want, again, err)
		}
	}
}
