package config

import (
	"testing"
	"time"
)

func TestRestoreTimeCoversPrintedSecond(t *testing.T) {
	at := time.Date(2026, 1, 31, 0, 0, 0, 0, time.Local)
	end := at.Add(time.Second - time.Nanosecond)
	for text, want := range map[string]time.Time{
		at.Format(time.DateTime): end, at.Format(time.RFC3339): end, at.Format(time.DateTime + " MST"): end,
		at.Format(time.DateOnly): at, "1769868005250": time.UnixMilli(1769868005250),
	} {
		if got, err := ParseRestoreTime(text); err != nil || !got.Equal(want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
}
