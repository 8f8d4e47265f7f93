package node

import (
	"io"
	"log/slog"
	"strings"

	"chronik/protocol/config"
)

// newLogger returns a logger that writes to w in the configured format, and the variable that holds its level.
func newLogger(w io.Writer, s *config.Settings) (*slog.Logger, *slog.LevelVar) {
	level := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}[s.LogLevel]
	variable := new(slog.LevelVar)
	variable.Set(level)
	options := &slog.HandlerOptions{Level: variable}
	if strings.EqualFold(s.LogFormat, "json") {
		return slog.New(slog.NewJSONHandler(w, options)), variable
	}
	return slog.New(slog.NewTextHandler(w, options)), variable
}
