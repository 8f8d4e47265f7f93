//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"chronik/protocol/config"
)

func TestCommitIntervalShortenedDuringARound(t *testing.T) {
	w := newTable(t, oneNode, config.TableInterval+"=3600000")
	committing := false
	w.c.Objects.PutTime = func(key string) time.Duration {
		if !strings.HasSuffix(key, ".metadata.json") {
			return 0
		}
		committing = true
		return 5 * time.Second
	}
	w.put("a")
	w.Await("the commit", func() bool { return committing })
	w.SetConfigs("t", config.TableInterval+"=500")
	w.put("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}
