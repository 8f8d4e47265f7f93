package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/backup"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

func restoreTopicCommand() *cli.Command {
	return adminCommand("restore-topic", "copy a topic from a restore point into a new topic", "NAME",
		(*adminRun).restoreTopic, repeatedFlag("config", "set a config of the new topic: KEY=VALUE"),
		&cli.BoolFlag{Name: "partial", Usage: "restore what is intact, and list what is missing"},
		&cli.StringFlag{Name: "as", Usage: "the name of the new topic, which must not exist"},
		&cli.StringFlag{Name: "at", Usage: "use the last restore point at or before this time, or this id"})
}

func (r *adminRun) restoreTopic() (err error) {
	request := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: r.c.Args().First(), As: r.c.String("as")}
	if request.As == "" {
		return term.Usage("name the new topic with --as; it may be the old name if that topic was deleted")
	}
	request.Partial = r.c.Bool("partial")
	if request.Configs, err = parsePairs(r.values("config")); err != nil {
		return err
	}
	if text := r.c.String("at"); config.IsRestorePoint(text) {
		request.Point = text
	} else if r.c.IsSet("at") {
		if request.At, err = config.ParseRestoreTime(text); err != nil {
			var ok bool
			if request.At, ok = parseTime(text, time.Now()); !ok || request.At.Unix() <= 0 {
				return term.Usage("--at: %v; or give an age such as 10m", err)
			}
		}
	}
	created := false
	t, err := r.backupTask(request, func(t *backup.Task) string {
		if created = len(t.Points) > 0; created {
			return fmt.Sprintf("restored %d of %s", t.Done, term.Plural(int(t.Total), "partition"))
		}
		return verifyProgress(t.Done, t.Total)
	})
	switch {
	case err != nil && created:
		return fmt.Errorf("%w; topic %s was created, and the cluster continues to restore it", err, request.As)
	case err != nil:
		return fmt.Errorf("cannot restore topic %s: %w", request.Topic, err)
	case len(t.Configs) < len(request.Configs):
		return fmt.Errorf("topic %s was restored, but the metadata leader is of an older release and ignored --config; "+
			"use `topic alter`", request.As)
	case len(t.Points) != 1:
		return fmt.Errorf("the cluster reported %d restore points; see `topic list`", len(t.Points))
	}
	p := &t.Points[0]
	return r.show(struct {
		Topic      string            `json:"topic"`
		Partitions int64             `json:"partitions"`
		Point      *backup.Point     `json:"point"`
		Lifted     map[string]string `json:"lifted_limits,omitempty"`
		Missing    []string          `json:"missing,omitempty"`
	}{request.As, t.Total, p, t.Lifted, t.Missing}, func(s *term.Sheet) {
		s.Line("restored topic %s as %s: %s, from restore point %s of %s", request.Topic, request.As,
			term.Plural(int(t.Total), "partition"), p.ID, p.Time.Local().Format(time.DateTime))
		for _, name := range slices.Sorted(maps.Keys(t.Lifted)) {
			s.Line("set %s=-1 to keep the restored records; to undo: chronik-server topic alter %s --config %s=%s",
				name, request.As, name, t.Lifted[name])
		}
		for _, what := range t.Missing {
			s.Line("missing: %s", what)
		}
		if t.Phase == backup.PhaseInheriting {
			s.Line("tiered history is copied and verified in the background; `cluster doctor` reports a failure")
		}
	})
}
