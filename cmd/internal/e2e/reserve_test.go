//go:build e2e

package e2e

import (
	"os"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

func TestReservationsHoldAcrossProcesses(t *testing.T) {
	suite.Require(t, suite.Quick)
	s := &numbers{name: "test"}
	if os.Getenv("SECOND_PROCESS") != "" {
		if s.reserve(t, 1) || !s.reserve(t, 2) {
			t.Error("the second process must get 2 and not 1")
		}
		return
	}
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("SECOND_PROCESS", "1")
	if !s.reserve(t, 1) {
		t.Fatal("a free number was refused")
	}
	if s.reserve(t, 1) {
		t.Error("a number was given twice")
	}
	if out, err := Run(t, time.Minute, "", os.Args[0], "-test.run", t.Name()); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if !s.reserve(t, 2) {
		t.Error("a number stayed reserved after its process ended")
	}
}
