package command

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kerror"
)

func TestWithRemedy(t *testing.T) {
	denied := fmt.Errorf("describing the quorum: %w", kerr.ClusterAuthorizationFailed)
	if got := WithRemedy(denied); !strings.HasPrefix(got, denied.Error()+"\n") || !strings.Contains(got, "acl why") {
		t.Errorf("a denied request: %q", got)
	}
	if got := WithRemedy(kerr.InvalidTopicException); got != kerr.InvalidTopicException.Error() {
		t.Errorf("an error without a remedy: %q", got)
	}
}

func TestOnlyChronikIsToldToUpgrade(t *testing.T) {
	for _, chronik := range []bool{true, false} {
		err := adviseUpgrade(errors.New("broker is too old"), func() (bool, error) { return chronik, nil })
		if got := WithRemedy(err); strings.Contains(got, "cluster upgrade") != chronik {
			t.Errorf("Chronik %v: %q", chronik, got)
		}
	}
}

func TestRefusalAtLinkSourceKeepsItsRemedy(t *testing.T) {
	err := kafkaclient.Refusal(int16(kerror.ClusterAuthorizationFailed), "Alter", "the cluster")
	if got := WithRemedy(err); got != err.Error() {
		t.Errorf("got %q", got)
	}
}
