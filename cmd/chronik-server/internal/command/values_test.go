package command

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 2, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"10m": "2026-02-10 10:50:00", "7d": "2026-02-03 11:00:00", "2026-01-31": "2026-01-30 23:00:00",
		"2026-01-31 14:00": "2026-01-31 13:00:00", "2026-01-31T14:00:05Z": "2026-01-31 14:00:05",
		"10min": "2026-02-10 10:50:00", "1d2h30min": "2026-02-09 08:30:00", "6mo": "", "6M": "", "1w": "",
		"-10m": "", "10": "", "": "", "d": "", "999999d": "", "2026-02-30": "",
	} {
		if got, ok := ParseTime(text, now); ok != (want != "") || (ok && got.UTC().Format(time.DateTime) != want) {
			t.Errorf("%q: got %v, %v; want %q", text, got, ok, want)
		}
	}
}
