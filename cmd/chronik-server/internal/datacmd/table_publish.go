package datacmd

import (
	"context"
	"errors"
	"fmt"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func publishTables(r *command.Run) error {
	topic, replace := r.CLI.Args().First(), r.CLI.Bool("replace")
	if r.CLI.Args().Present() && topic == "" { // such as an unset variable
		return errors.New("the topic's name is empty; omit it to publish all tables")
	}
	what, overwritten := "all tables", "what the original cluster has published"
	if topic != "" {
		what = fmt.Sprintf("the table of topic %q", topic)
	}
	if replace {
		overwritten = "any table of the same name"
	}
	question := fmt.Sprintf("overwrite %s in the outside catalog with %s", overwritten, what)
	if _, err := r.Apply(question, func(ctx context.Context) error {
		return r.Client.Tables.Publish(ctx, topic, replace)
	}); err != nil {
		return err
	}
	return r.Show(map[string]admincall.PublishTablesRequest{"published": {Topic: topic, Replace: replace}},
		func(s *term.Sheet) { s.Line("published %s", what) })
}
