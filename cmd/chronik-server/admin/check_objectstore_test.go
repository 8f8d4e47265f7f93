//go:build e2e

package admin

import (
	"strings"
	"testing"

	"chronik/actors/node/health"
)

func TestObjectStoreFindings(t *testing.T) {
	const url = "s3://bucket/a"
	for _, c := range []struct {
		last     health.ObjectStore
		severity Status
		text     string
	}{
		{health.ObjectStore{URL: url}, OK, ""},
		{health.ObjectStore{ClusterURL: url}, Critical, "node 2 has no object store"},
		{health.ObjectStore{URL: "s3://bucket/copy"}, Critical, "node 2 uses s3://bucket/copy, but node 0 uses " + url},
		{health.ObjectStore{URL: url, Problem: "denied"}, Critical, "node 2 cannot use " + url + ": denied"},
		{health.ObjectStore{URL: url, Problem: "timeout", Outage: true}, Warning, "timeout"},
	} {
		f := healthyFacts()
		f.nodes[0].health.ObjectStore.URL, f.nodes[1].health.ObjectStore.URL = url, url
		f.nodes[2].health.ObjectStore = c.last
		r := diagnose(f)
		if r.Status != c.severity ||
			(c.text != "" && (len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Problem, c.text))) {
			t.Errorf("%+v: got %v", c.last, r.Findings)
		}
	}
}
