package node

import (
	"log/slog"
	"os"

	"chronik/protocol/config"
)

// writeVolumePointer lets a later start notice that the data volume is missing. The node can run without the file, whose
// directory may be read-only.
func writeVolumePointer(s *config.Settings, log *slog.Logger) {
	if s.VolumePointer == "" {
		return
	}
	text := s.DataDir + "\n"
	if old, _ := os.ReadFile(s.VolumePointer); string(old) == text {
		return
	}
	if err := os.WriteFile(s.VolumePointer, []byte(text), 0o644); err != nil {
		log.Info("cannot record the location of the data directory", "error", err)
	}
}
