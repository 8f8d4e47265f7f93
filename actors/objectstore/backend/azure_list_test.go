package backend

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"chronik/actors/objectstore"
)

// blobList answers List Blobs as the service documents it, with responses of random lengths, also empty ones.
type blobList struct {
	hierarchical, ignoresStart bool
	seed                       uint64
	entries                    []string
	directories                map[string]bool
	sent                       atomic.Int64 // entries
}

func (l *blobList) compare(a, b string) int {
	if l.hierarchical {
		return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
	}
	return strings.Compare(a, b)
}

func (l *blobList) fill(keys []string) {
	l.directories = map[string]bool{}
	for _, key := range keys {
		l.entries = append(l.entries, "p/"+key)
		for dir := path.Dir("p/" + key); dir != "p" && !l.directories[dir]; dir = path.Dir(dir) {
			l.directories[dir] = true
			l.entries = append(l.entries, dir)
		}
	}
	slices.SortFunc(l.entries, l.compare)
}

func (l *blobList) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	var request, from int
	if q.Has("marker") {
		_, _ = fmt.Sscanf(q.Get("marker"), "%d-%d", &request, &from)
	} else if !l.ignoresStart {
		from, _ = slices.BinarySearchFunc(l.entries, q.Get("startFrom"), l.compare)
	}
	most, _ := strconv.Atoi(q.Get("maxresults"))
	length := []int{0, 0, 1, 300, most}[rand.New(rand.NewPCG(l.seed, uint64(request))).IntN(5)]
	to := min(from+length, len(l.entries))
	l.sent.Add(int64(to - from))
	_, _ = io.WriteString(w, "<EnumerationResults><Blobs>")
	for _, name := range l.entries[from:to] {
		var kind, metadata string
		switch {
		case l.hierarchical && l.directories[name]:
			kind = "<ResourceType>directory</ResourceType>"
		case l.hierarchical:
			kind = "<ResourceType>file</ResourceType>"
		case l.directories[name] && q.Get("include") == "metadata":
			metadata = "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>"
		}
		_, _ = fmt.Fprintf(w, "<Blob><Name>%s</Name><Properties><Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified>"+
			"<Content-Length>0</Content-Length>%s</Properties>%s</Blob>", name, kind, metadata)
	}
	var marker string
	if to < len(l.entries) {
		marker = fmt.Sprint(request+1, "-", to)
	}
	_, _ = fmt.Fprintf(w, "</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", marker)
}

func walked(t *testing.T, s objectstore.Store) (keys []string, err error) {
	err = objectstore.Walk(t.Context(), s, "", func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	return keys, err
}

func numberedKeys(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("a/%02d/x+%04d", i/100, i))
	}
	return keys
}

func TestAzureListingOmitsNothing(t *testing.T) {
	t.Parallel()
	keys := numberedKeys(objectstore.PageSize + 50)
	for seed := range uint64(4) {
		l := &blobList{hierarchical: seed%2 == 0, ignoresStart: seed == 3, seed: seed}
		l.fill(keys)
		s := serveAzure(t, l.ServeHTTP)
		if got, err := walked(t, s); err != nil || !slices.Equal(got, keys) {
			t.Errorf("seed %d: listed %d of %d keys (%v)", seed, len(got), len(keys), err)
		}
		l.sent.Store(0)
		page, err := s.List(t.Context(), "", keys[len(keys)-2])
		if err != nil || len(page.Objects) != 1 || (!l.ignoresStart && l.sent.Load() != 2) {
			t.Errorf("seed %d: %d entries were sent for %v (%v)", seed, l.sent.Load(), page, err)
		}
	}
}

// A hierarchical namespace lists the smallest key last, here on the second page.
func TestAzureHierarchicalOrder(t *testing.T) {
	t.Parallel()
	keys := append([]string{"a-1"}, numberedKeys(objectstore.PageSize)...)
	l := &blobList{hierarchical: true}
	l.fill(keys)
	s := serveAzure(t, l.ServeHTTP)
	if got, err := walked(t, s); !objectstore.Retriable(err) {
		t.Fatalf("the first listing has %d of %d keys (%v)", len(got), len(keys), err)
	}
	if got, err := walked(t, s); err != nil || !slices.Equal(got, keys) {
		t.Errorf("the second listing has %d of %d keys (%v)", len(got), len(keys), err)
	}
}

func TestAzureBrokenListings(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		"<EnumerationResults><Blobs/><NextMarker>again</NextMarker></EnumerationResults>",
		"<EnumerationResults><Containers/></EnumerationResults>",
		"<EnumerationResults><Blobs><Blob><Name>other</Name><Properties/></Blob></Blobs></EnumerationResults>",
		"<EnumerationResults><Blobs><Blob><Name>p/sizeless</Name><Properties/></Blob></Blobs></EnumerationResults>",
		"<EnumerationResults><Blobs>", "",
	} {
		s := serveAzure(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
		if _, err := walked(t, s); !errors.Is(err, objectstore.ErrMisconfigured) && !errors.Is(err, objectstore.ErrUnavailable) {
			t.Errorf("%s: %v", body, err)
		}
	}
}
