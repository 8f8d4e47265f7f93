package datacmd

import (
	"context"
	"fmt"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func topicViolations(r *command.Run) error {
	found, err := command.Query(r, func(ctx context.Context) (*admin.TopicViolations, error) {
		return r.Client.Schemas.Violations(ctx, r.CLI.Args().First())
	})
	if err != nil {
		return err
	}
	date := func(ms int64) string { return time.UnixMilli(ms).Format(time.DateTime) }
	err = r.Show(found, func(s *term.Sheet) {
		s.Line("schema validation of topic %s: %s", found.Topic, found.Mode)
		if rows := found.Violations.Violations; len(rows) > 0 {
			s.Row("PRINCIPAL", "CLIENT ID", "HOST", "MODE", "CAUSE", "RECORDS", "LAST SEEN", "LAST REASON")
			for _, v := range rows {
				s.Row(v.Principal, v.ClientID, v.Host, v.Mode, v.Cause, v.Records, date(v.LastMs), v.Reason)
			}
		} else if found.Unlisted == 0 && len(found.Unanswered) == 0 {
			s.Line("no violations recorded since %s", date(found.SinceMs))
		}
		if found.Unlisted > 0 {
			s.Line("%s no longer listed", term.Plural(int(found.Unlisted), "earlier record"))
		}
	})
	if err == nil && len(found.Unanswered) > 0 {
		return fmt.Errorf("the counts are incomplete: no answer from nodes %v", found.Unanswered)
	}
	return err
}
