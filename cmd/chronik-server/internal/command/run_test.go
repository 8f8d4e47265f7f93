package command

import (
	"errors"
	"flag"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/urfave/cli/v2"
)

func TestClosedConnectionLeavesTheOutcomeUnknown(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	closed := &kgo.ErrFirstReadEOF{}
	for _, met := range []bool{false, true} {
		options := flag.NewFlagSet("", flag.ContinueOnError)
		options.String("output", "table", "")
		options.String("metrics-server", "localhost:1", "")
		options.Duration("timeout", defaultTimeout, "")
		line := cli.NewContext(cli.NewApp(), options, nil)
		err := (&Command{HTTP: true}).run(line, func(r *Run) error {
			r.seedsChecked = met
			return closed
		})
		if !errors.Is(err, closed) || strings.Contains(err.Error(), "may have taken effect") != met {
			t.Errorf("the cluster was reached before: %v; error: %v", met, err)
		}
	}
}
