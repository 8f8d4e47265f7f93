package broker

import (
	"context"
	"log/slog"

	"chronik/protocol/config"
)

// ignoredLog logs, once each, the topic configs and dynamic broker configs that have no effect. Its size is bounded by
// the number of configs that exist.
type ignoredLog struct{ logged map[config.Ignored]bool }

// add logs the configs that it has not seen. where says which topic or broker sets them.
func (l *ignoredLog) add(log *slog.Logger, configs []config.Ignored, where slog.Attr) {
	for _, c := range configs {
		if l.logged[c] {
			continue
		}
		if l.logged == nil {
			l.logged = map[config.Ignored]bool{}
		}
		l.logged[c] = true
		level := slog.LevelInfo
		if c.Warning {
			level = slog.LevelWarn
		}
		log.LogAttrs(context.Background(), level, "config has no effect in Chronik",
			slog.String("setting", c.Name), where, slog.String("detail", c.Why))
	}
}
