package segmentio

import (
	"testing"
	"time"

	"chronik/protocol/config"
)

func TestOnlyLongLivedTopicsAreDefragmented(t *testing.T) {
	const week, hour = 7 * 24 * 3_600_000, 3_600_000
	tier := config.TopicTier{Enabled: true, LocalMs: hour, LocalBytes: -1}
	for name, c := range map[string]struct {
		topic config.Topic
		want  time.Duration // 0: never
	}{
		"a week":           {config.Topic{RetentionMs: week, RetentionBytes: -1}, time.Minute},
		"for ever":         {config.Topic{RetentionMs: -1, RetentionBytes: -1}, time.Minute},
		"a size limit":     {config.Topic{RetentionMs: week, RetentionBytes: 1 << 30}, time.Hour},
		"an hour":          {config.Topic{RetentionMs: hour, RetentionBytes: -1}, 0},
		"an hour on disks": {config.Topic{RetentionMs: week, RetentionBytes: -1, Tier: tier}, 0},
		"compacted":        {config.Topic{RetentionMs: week, RetentionBytes: -1, Compact: true}, 0},
	} {
		if age, worthwhile := minAge(&c.topic, time.Minute); age != c.want || worthwhile != (c.want > 0) {
			t.Errorf("%s: %v, %v; want %v", name, age, worthwhile, c.want)
		}
	}
}
