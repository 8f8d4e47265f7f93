//go:build e2e

package admin

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLinkCheckComparesAPIs(t *testing.T) {
	ours := apiRanges{kmsg.Fetch: {MinVersion: 4, MaxVersion: 18}, kmsg.Metadata: {MaxVersion: 13}, kmsg.ShareFetch: {MaxVersion: 2}}
	theirs := apiRanges{kmsg.Fetch: {MaxVersion: 12}, kmsg.Metadata: {MaxVersion: 14}, kmsg.LeaderAndISR: {}, kmsg.ListGroups: {}, 10001: {}}
	var k LinkCheck
	k.compareAPIs(ours, ours)
	k.compareAPIs(theirs, ours)
	got := ""
	for _, f := range k.Findings {
		got += fmt.Sprintf("%.3s%q", f.Problem, f.Items)
	}
	if want := `old["Fetch 0 to 3"]new["Metadata 14"]API["ListGroups" "API key 10001"]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
