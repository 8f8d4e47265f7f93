package config

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// epochMillis matches the years 2001 to 2286. A number of another length is more likely an offset, seconds or a compact date.
var epochMillis = regexp.MustCompile(`^[1-9]\d{12}$`)

var instantLayouts = []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05 MST", "2006-01-02T15:04", time.DateOnly}

// ParseInstant reads a time in any form that the commands print: milliseconds since 1970, or a date with an optional
// time of day and zone. Without a zone, the time is in local.
func ParseInstant(text string, local *time.Location) (time.Time, bool) {
	if epochMillis.MatchString(text) {
		ms, err := strconv.ParseInt(text, 10, 64)
		return time.UnixMilli(ms), err == nil
	}
	if date, clock, ok := strings.Cut(text, " "); ok && len(date) == len(time.DateOnly) {
		text = date + "T" + clock
	}
	for _, layout := range instantLayouts {
		t, err := time.ParseInLocation(layout, text, local)
		// Package time takes the abbreviation of any other zone for UTC.
		unknownZone := strings.HasSuffix(layout, "MST") && t.Location() != local && t.Location() != time.UTC
		if err == nil && !unknownZone {
			return t, true
		}
	}
	return time.Time{}, false
}
