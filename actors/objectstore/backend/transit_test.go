package backend

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"chronik/actors/objectstore"
)

const transitKey = "transit/1/abc"

// versionStack is the history of transitKey in a versioned store, oldest first. The version "" is that of a store
// without versioning.
type versionStack struct {
	mu       sync.Mutex
	versions []string
	hidden   bool // by a deletion without a version
	refusal  int  // the status with which the deletion of a version fails
	ignores  bool // the deletion of a version succeeds without effect
	requests int
}

func (v *versionStack) serve(versionHeader, versionParameter, notFound string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.requests++
		deleted := http.StatusNoContent
		if notFound == "BlobNotFound" {
			deleted = http.StatusAccepted
		}
		switch version := r.URL.Query().Get(versionParameter); {
		case r.URL.Query().Get("comp") == "list":
			v.list(w)
		case r.Method != http.MethodDelete && (v.hidden || len(v.versions) == 0):
			refuseAzure(http.StatusNotFound, notFound, "")(w, r)
		case r.Method != http.MethodDelete:
			if newest := v.versions[len(v.versions)-1]; newest != "" {
				w.Header().Set(versionHeader, newest)
			}
			object(w, http.StatusOK, 0, "")
		case version != "" && v.refusal != 0:
			refuse(w, v.refusal, "Refused", "")
		default:
			v.hidden = v.hidden || (version == "" && !slices.Contains(v.versions, ""))
			v.versions = slices.DeleteFunc(v.versions, func(id string) bool { return id == version && !v.ignores })
			w.WriteHeader(deleted)
		}
	}
}

func (v *versionStack) list(w http.ResponseWriter) {
	const item = "<Blob><Name>p/%s</Name><VersionId>%s</VersionId></Blob>"
	blobs := fmt.Sprintf(item, transitKey+"d", "other")
	for _, id := range v.versions {
		blobs += fmt.Sprintf(item, transitKey, id)
	}
	_, _ = fmt.Fprintf(w, "<EnumerationResults><Blobs>%s</Blobs></EnumerationResults>", blobs)
}

// outcome describes the store and the advice after a Delete.
func (v *versionStack) outcome(t *testing.T, err error) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	text := fmt.Sprintf("%v hidden=%v requests=%d", v.versions, v.hidden, v.requests)
	if err == nil {
		return text
	}
	if !isRefusal(err) || errors.Is(err, objectstore.ErrNotFound) {
		t.Errorf("%v is not a refusal", err)
	}
	_, advice := objectstore.SplitAdvice(err, "")
	return text + " " + advice
}

func TestTransitObjectsLeaveNoVersion(t *testing.T) {
	t.Parallel()
	const allow = "[a] hidden=false requests=2 allow s3:DeleteObjectVersion for arn:aws:s3:::bucket/p/transit/*"
	for name, c := range map[string]struct {
		bucket *versionStack
		want   string
	}{
		"unversioned": {&versionStack{versions: []string{""}}, "[] hidden=false requests=2"},
		"failed Put":  {&versionStack{}, "[] hidden=false requests=2"},
		"versioned":   {&versionStack{versions: []string{"a"}}, "[] hidden=false requests=3"},
		"retried Put": {&versionStack{versions: []string{"a", "b"}}, "[] hidden=false requests=5"},
		"policy":      {&versionStack{versions: []string{"a"}, refusal: http.StatusForbidden}, allow},
		"object lock": {&versionStack{versions: []string{"a"}, refusal: http.StatusBadRequest}, allow},
		"ignored":     {&versionStack{versions: []string{"a"}, ignores: true}, "[a] hidden=false requests=17 use a bucket"},
	} {
		s := serve(t, c.bucket.serve("X-Amz-Version-Id", "versionId", "NoSuchKey"), staticKeys...)
		s.keepsVersions.Store(true) // concerns only claims
		got := c.bucket.outcome(t, s.Delete(t.Context(), transitKey))
		if !strings.HasPrefix(got, c.want) || (len(c.bucket.versions) == 0 && got != c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAzureTransitObjectsLeaveNoVersion(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		container *versionStack
		want      string
	}{
		"unversioned": {&versionStack{versions: []string{""}}, "[] hidden=false requests=2"},
		"failed Put":  {&versionStack{}, "[] hidden=false requests=1"},
		"retried Put": {&versionStack{versions: []string{"a", "b"}}, "[] hidden=true requests=5"},
		"no role": {&versionStack{versions: []string{"a"}, refusal: http.StatusForbidden}, "[a] hidden=true requests=4 " +
			"give the credentials the role Storage Blob Data Owner or the SAS permission x, or turn off blob versioning"},
	} {
		s := serveAzure(t, c.container.serve("x-ms-version-id", "versionid", "BlobNotFound"))
		if got := c.container.outcome(t, s.Delete(t.Context(), transitKey)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
