package actors

import (
	"os"
	"strings"
	"testing"
)

func TestKindsAreNamedAndDocumented(t *testing.T) {
	manual, err := os.ReadFile("../cmd/chronik-server/docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{"": true}
	for k := range kindCount {
		if seen[k.String()] {
			t.Errorf("kind %d needs a name of its own in kindTable", k)
		}
		seen[k.String()] = true
		if !strings.Contains(string(manual), "`"+k.String()+"`") {
			t.Errorf("metrics.md does not list the kind %q", k)
		}
	}
}
