package health

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"chronik/actors/node/background"
	"chronik/protocol/config"
)

func TestEveryTaskHasAdviceWithRealSettings(t *testing.T) {
	source, err := os.ReadFile("../background/tasks.go")
	kinds := regexp.MustCompile(`TaskKind = "(.+)"`).FindAllSubmatch(source, -1)
	if err != nil || len(kinds) == 0 {
		t.Fatalf("found no kinds of tasks: %v", err)
	}
	setting := regexp.MustCompile(`\w+(\.\w+)+`)
	for _, kind := range kinds {
		advice := taskAdvice[background.TaskKind(kind[1])]
		if advice == "" {
			t.Errorf("%s has no advice", kind[1])
		}
		for _, name := range setting.FindAllString(advice, -1) {
			if !slices.Contains(config.BrokerConfigNames(), name) {
				t.Errorf("the advice for %s names the unknown setting %s", kind[1], name)
			}
		}
	}
}
