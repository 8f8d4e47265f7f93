package mirror

import (
	"fmt"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// expiry describes how the source deletes a topic's oldest records.
type expiry struct {
	// limits names the retention configs that are finite.
	limits []string
	purged bool // see cluster.Purged
}

func expiryOf(topic string, cfg *config.Topic) (e expiry) {
	if cfg.Delete && cfg.RetentionMs >= 0 {
		e.limits = append(e.limits, "retention.ms")
	}
	if cfg.Delete && cfg.RetentionBytes >= 0 {
		e.limits = append(e.limits, "retention.bytes")
	}
	e.purged = cluster.Purged(topic, len(e.limits) > 0 || cfg.Compact)
	return e
}

// advice explains why records were deleted before they were copied, or how to prevent it.
func (e expiry) advice() string {
	if len(e.limits) == 0 {
		return "a client deleted them, or the retention was lower at the time"
	}
	return fmt.Sprintf("unless a client deleted them, raise the topic's %s there", strings.Join(e.limits, " or "))
}
