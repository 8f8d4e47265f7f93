package config

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"time"
)

func (l *loader) restore() {
	l.s.RestoreUnsecured = l.restoreSwitch("restore-unsecured")
	l.s.RestorePartial = l.restoreSwitch("restore-partial")
	l.restoreBrokers()
	if text := l.text("restore-from"); text != "" {
		if err := CheckRestoreTarget(text, l.text("object-store")); err != nil {
			l.fail("%s: %v", l.option("restore-from").origin, err)
			return
		}
		source, _ := ParseLocation(text)
		l.s.RestoreFrom = source.String()
	}
	text := l.text("restore-at")
	if text == "" {
		return
	}
	var err error
	if IsRestorePoint(text) {
		l.s.RestorePoint = text
	} else {
		l.s.RestoreAt, err = ParseRestoreTime(text)
	}
	if err != nil {
		l.fail("%s: %v", l.option("restore-at").origin, err)
	} else if l.s.RestoreFrom == "" {
		l.fail("%s needs --restore-from", l.option("restore-at").origin)
	}
}

func (l *loader) restoreBrokers() {
	text, origin := l.value("restore-brokers")
	if origin == "" {
		return
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		l.fail("%s: invalid number of brokers %q; use 1 or more", origin, text)
	}
	l.s.RestoreBrokers = n
	l.needsRestore("restore-brokers")
}

func (l *loader) restoreSwitch(name string) bool {
	on := l.boolean(name)
	if on {
		l.needsRestore(name)
	}
	return on
}

func (l *loader) needsRestore(name string) {
	if l.text("restore-from") == "" {
		l.notice(slog.LevelWarn, "setting has no effect", slog.String("setting", l.option(name).origin),
			slog.String("detail", "It needs --restore-from."))
	}
}

var restorePoint = regexp.MustCompile(`^\d{8}T\d{6}Z-\w{1,16}$`)

// IsRestorePoint reports whether a text is meant as the id of a restore point, rather than as a time.
func IsRestorePoint(text string) bool { return restorePoint.MatchString(text) }

// ParseRestoreTime parses the time that selects a restore point. A time without a fraction means the end of its
// second, so that a point can be selected by the time that a listing shows.
func ParseRestoreTime(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t, err = time.ParseInLocation(time.DateTime, strings.Replace(text, "T", " ", 1), time.Local)
	}
	if err != nil || t.Unix() <= 0 {
		return t, fmt.Errorf("invalid time %q; use the form 2026-05-17T14:30:00Z, or \"2026-05-17 16:30:00\" for "+
			"local time", text)
	}
	if t.Nanosecond() == 0 {
		t = t.Add(time.Second - time.Nanosecond)
	}
	return t, nil
}

// CheckRestoreTarget returns an error unless a cluster with its object store at target can be restored from source.
func CheckRestoreTarget(source, target string) error {
	from, err := ParseLocation(source)
	if err != nil {
		return err
	}
	if to, err := ParseLocation(target); err != nil || to.Overlaps(from) {
		return errors.New("the restored cluster needs --object-store with a new prefix, neither inside nor around " +
			"the source")
	}
	return nil
}
