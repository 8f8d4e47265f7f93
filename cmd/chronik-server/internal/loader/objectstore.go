package loader

import (
	"log/slog"
	"strings"

	"chronik/protocol/config"
)

func (l *loader) objectStore() {
	l.s.ObjectStoreInstanceRole = l.boolean("object-store-instance-role")
	text := l.text("object-store")
	if text == "" {
		return
	}
	location, err := config.ParseLocation(text)
	if err != nil {
		l.fail("%s: %v", l.option("object-store").origin, err)
		return
	}
	l.s.ObjectStore = location.String()
}

func (l *loader) tiering() {
	if p := l.properties[config.TieringSwitch]; strings.EqualFold(p.value, "true") && l.text("object-store") == "" {
		l.notice(slog.LevelWarn, "setting has no effect", slog.String("setting", p.origin),
			slog.String("detail", config.NeedsStore))
	}
}
