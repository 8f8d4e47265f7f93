package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/extension"
	"chronik/protocol/schemaapi"
)

// The source's registry needs a login, lies below a path, and cannot list schemas in bulk.
func TestLinkCopiesAnHTTPRegistry(t *testing.T) {
	t.Parallel()
	routes := map[string]string{"/sr/subjects": `["a/b"]`, "/sr/subjects/a%2Fb/versions": `[3]`,
		"/sr/subjects/a%2Fb/versions/3": `{"subject":"a/b","version":3,"id":42,"schema":"\"long\""}`}
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := routes[r.URL.EscapedPath()]
		switch _, password, _ := r.BasicAuth(); {
		case r.Method != http.MethodGet:
			t.Errorf("%s %s changes the source", r.Method, r.URL)
		case password != "hush":
			w.WriteHeader(http.StatusUnauthorized)
		case body == "":
			http.Error(w, `{"error_code":40408,"message":"not found"}`, http.StatusNotFound)
		default:
			_, _ = io.WriteString(w, body)
		}
	}))
	t.Cleanup(registry.Close)
	source, target := startWith(t, Options{}), clientOf(t, startWith(t, Options{}).Addrs()[0])
	settings := &cluster.LinkRegistry{URL: registry.URL + "/sr/", User: "link", Password: "wrong"}
	create := admincall.LinkCreateRequest{Name: "l", Source: cluster.LinkSource{Servers: source.Addrs()}, Registry: settings}
	if _, err := extension.Do(generous(t), target, admincall.LinkCreate, create); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the status names the login", func() bool {
		status, _ := extension.Do(generous(t), target, admincall.LinkStatus, admincall.LinkStatusRequest{Name: "l"})
		return strings.Contains(fmt.Sprint(status), "check the link's registry credentials")
	})
	settings.Password = "hush"
	if _, err := extension.Do(generous(t), target, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", Registry: settings}); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the schema is copied", func() bool {
		got, _ := extension.Do(generous(t), target, admincall.SchemaRegistry, schemaapi.Request{Method: "GET", Path: "/schemas/ids/42/versions"})
		return string(got.Body) == `[{"subject":"a/b","version":3}]`
	})
}
