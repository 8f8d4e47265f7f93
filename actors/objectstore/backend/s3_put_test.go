package backend

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"regexp"
	"sync/atomic"
	"testing"

	"chronik/actors/objectstore"
)

// The server answers the first part only when the last one has arrived.
func TestPartsOverlap(t *testing.T) {
	t.Parallel()
	for _, want := range []error{nil, objectstore.ErrDenied} {
		var completed, aborted atomic.Bool
		last := make(chan struct{})
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			sum, number := md5.Sum(body), r.URL.Query().Get("partNumber")
			w.Header().Set("ETag", "tag"+number)
			switch {
			case r.URL.Query().Has("uploads"):
				_, _ = io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>")
			case r.Method == http.MethodDelete:
				aborted.Store(true)
				w.WriteHeader(http.StatusNoContent)
			case r.Method == http.MethodPost:
				completed.Store(regexp.MustCompile("tag1.*tag2").Match(body))
				_, _ = io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>b</Bucket></CompleteMultipartUploadResult>")
			case r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
				refuse(w, http.StatusBadRequest, "BadDigest", "")
			case number == "2":
				close(last)
			default:
				select {
				case <-last:
				case <-r.Context().Done():
				}
				if want != nil {
					refuse(w, http.StatusForbidden, "AccessDenied", "")
				}
			}
		}, staticKeys...)
		data := bytes.Repeat([]byte("abc"), partSize/3+1)
		err := s.Put(objectstore.AsJob(t.Context()), "key", int64(len(data)), bytes.NewReader(data))
		if !errors.Is(err, want) || completed.Load() != (want == nil) || aborted.Load() == (want == nil) {
			t.Errorf("got %v, want %v; completed %v, aborted %v", err, want, completed.Load(), aborted.Load())
		}
	}
}
