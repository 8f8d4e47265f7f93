package backend

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// versionedBucket has one version of each key that is not "gone", and records the deletions.
type versionedBucket struct {
	mu        sync.Mutex
	version   string
	denies    bool // the deletion of versions
	deletions []string
}

func (b *versionedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch version := r.URL.Query().Get("versionId"); {
	case r.Method != http.MethodDelete && strings.HasSuffix(r.URL.Path, "gone"):
		refuse(w, http.StatusNotFound, "NoSuchKey", "")
	case r.Method != http.MethodDelete:
		w.Header().Set("X-Amz-Version-Id", b.version)
		object(w, http.StatusOK, 0, "")
	case version != "" && b.denies:
		b.deletions = append(b.deletions, "denied")
		refuse(w, http.StatusForbidden, "AccessDenied", "")
	default:
		b.deletions = append(b.deletions, "version="+version)
		w.WriteHeader(http.StatusNoContent)
	}
}

func TestClaimsAreDeletedByVersionAndDataAreNot(t *testing.T) {
	t.Parallel()
	for want, b := range map[string]*versionedBucket{
		"[version=v1 version=v1 version= version=]":             {version: "v1"},
		"[version= version= version= version=]":                 {},
		"[denied version= version= version= version= version=]": {version: "v1", denies: true},
	} {
		s := serve(t, b.ServeHTTP, staticKeys...)
		for _, key := range []string{"owner/c/claim-1-a", "owner/c/claim-2-b", "owner/c/claim-3-gone", "owner/c/marker", "segments/claim-1"} {
			must(t, s.Delete(t.Context(), key))
		}
		b.mu.Lock()
		if got := fmt.Sprint(b.deletions); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		b.mu.Unlock()
	}
}
