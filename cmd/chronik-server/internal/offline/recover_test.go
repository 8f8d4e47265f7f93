package offline

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/offline/recovery"
)

func TestLevelWarning(t *testing.T) {
	if got := levelWarning(&recovery.Plan{Level: cluster.Level4}); !strings.Contains(got, "from 4 to 5, which shuts out") {
		t.Errorf("at level 4: %q", got)
	}
	if got := levelWarning(&recovery.Plan{Level: cluster.Level5}); got != "" {
		t.Errorf("at level 5: %q", got)
	}
}
