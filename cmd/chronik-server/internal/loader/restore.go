package loader

import (
	"log/slog"
	"strconv"

	"chronik/protocol/config"
)

func (l *loader) restore() {
	l.s.RestoreUnsecured = l.restoreSwitch("restore-unsecured")
	l.s.RestorePartial = l.restoreSwitch("restore-partial")
	l.restoreBrokers()
	if text := l.text("restore-from"); text != "" {
		if err := config.CheckRestoreTarget(text, l.text("object-store")); err != nil {
			l.fail("%s: %v", l.option("restore-from").origin, err)
			return
		}
		source, _ := config.ParseLocation(text)
		l.s.RestoreFrom = source.String()
	}
	text := l.text("restore-at")
	if text == "" {
		return
	}
	var err error
	if config.IsRestorePoint(text) {
		l.s.RestorePoint = text
	} else {
		l.s.RestoreAt, err = config.ParseRestoreTime(text)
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
