package linkcmd

import (
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/link/logdiff"
	"chronik/cmd/chronik-server/admin"
)

func TestEqualMeansThatEverythingWasCompared(t *testing.T) {
	for name, c := range map[string]struct {
		link     admincall.LinkInfo
		pending  int64
		problems int
	}{
		"equal":    {},
		"behind":   {pending: 1},
		"failing":  {link: admincall.LinkInfo{Problem: "cannot list topics"}, problems: 1},
		"stranded": {link: admincall.LinkInfo{Topics: []admincall.LinkTopicInfo{{Stranded: 1}}}, problems: 1},
	} {
		v := newVerifyResult(&c.link, []admin.VerifiedPartition{{Result: logdiff.Result{Pending: c.pending}}})
		if v.Equal != (name == "equal") || len(v.Problems) != c.problems {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
