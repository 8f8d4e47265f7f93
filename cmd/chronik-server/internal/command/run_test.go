package command

import (
	"context"
	"errors"
	"flag"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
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

func TestInterruptionKeepsTheWarningAndTheHint(t *testing.T) {
	c := &Command{AfterInterrupt: "repeat it"}
	if got := c.interruption(admin.ErrLostChange); got.Error() != "interrupted; "+admin.ErrLostChange.Error()+"; repeat it" {
		t.Error(got)
	}
	if got := c.interruption(context.Canceled); got.Error() != "interrupted; repeat it" {
		t.Error(got)
	}
}
