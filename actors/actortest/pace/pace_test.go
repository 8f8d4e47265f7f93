package pace

import (
	"testing"

	"chronik/actors/actortest/suite"
)

// failures counts what is reported to it.
type failures struct {
	testing.TB
	n int
}

func (f *failures) Helper()               { f.TB.Helper() }
func (f *failures) Errorf(string, ...any) { f.n++ }

// TestCheck: work within its limit passes, and work that takes many times as long fails.
func TestCheck(t *testing.T) {
	suite.Require(t, suite.Extended)
	f := &failures{TB: t}
	Check(f, "calibration", 2*known, func() { calibrate() })
	if f.n != 0 {
		t.Error("the calibration takes longer than itself")
	}
	Check(f, "twenty calibrations", known, func() {
		for range 20 {
			calibrate()
		}
	})
	if f.n != 1 {
		t.Error("twenty times the limit passes")
	}
}
