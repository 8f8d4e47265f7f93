package backup

import (
	"errors"
	"testing"
	"time"

	"chronik/actors/objectstore/restorepoint"
)

func TestRefusalOutweighsAnEarlierPass(t *testing.T) {
	v := verifier{passed: map[string]time.Time{"a": time.Unix(1, 0)}, refused: map[string]error{"a": errors.New("access denied")}}
	h := restorepoint.History{{ID: "a", Manifest: &restorepoint.Manifest{}}}
	if got := v.results(h)[0]; got.Problem != "cannot be verified: access denied" || !got.Passed.IsZero() {
		t.Errorf("while the store refuses reads: %+v", got)
	}
	v.record(&restorepoint.Report{ID: "a"}, true)
	if got := v.results(h)[0]; got.Problem != "" || got.Passed.IsZero() {
		t.Errorf("after the next pass: %+v", got)
	}
}

func TestPassThatBeganBeforeAFailureDoesNotCount(t *testing.T) {
	v := verifier{passed: map[string]time.Time{"a": time.Unix(1, 0)}}
	began := v.epoch
	v.distrust(false)
	v.notePass(&restorepoint.Report{ID: "b"}, began)
	if len(v.passed) > 0 {
		t.Errorf("verified: %v", v.passed)
	}
}
