package config_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

var recordLevels = flag.String("record-levels", "", "write the levels of a release's dynamic configs to this file")

// TestReleasedLevels fails if a config can be stored at a level whose release did not store it, or the reverse.
func TestReleasedLevels(t *testing.T) {
	newest := fmt.Sprint("feature level ", cluster.MaxLevel)
	levels := map[string]cluster.FeatureLevel{} // by their line in a release's file
	for _, resource := range []kmsg.ConfigResourceType{kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker,
		kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig} {
		for _, name := range config.AllNames() {
			if needs := config.Needs(resource, map[string]string{name: ""}); needs != nil {
				levels[fmt.Sprint(resource, " ", name, " ", needs[0].Level)] = cluster.FeatureLevel(needs[0].Level)
			}
		}
	}
	if *recordLevels != "" {
		text := newest + "\n" + strings.Join(slices.Sorted(maps.Keys(levels)), "\n") + "\n"
		if err := os.WriteFile(*recordLevels, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	released := map[string]bool{}
	files, _ := filepath.Glob("../../testdata/formats/*/config-levels.txt")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
			released[line] = true
			if _, kept := levels[line]; !kept && i > 0 {
				t.Errorf("%s: %q is gone; a released config keeps its level", file, line)
			}
		}
	}
	for line, level := range levels {
		isUnreleased := level == cluster.MaxLevel && !released[newest]
		if !released[line] && !isUnreleased {
			t.Errorf("no release has %q; put the unreleased feature level into the config's row", line)
		}
	}
}
