package main

import (
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const doctorUsage = `chronik-server cluster doctor [OPTIONS]

Checks nodes, advertised addresses, fsync time, disk space, descriptor limits, redundancy, the spread of leaders,
transactions, rebalancing groups, open ports, certificates and the object store, and says what to do. Run it where
clients run.

Options
  --skip CHECK[,…]                  leave checks out of the report and the exit code, for example security
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  -o, --output table|json|yaml      output format (default: table)
  --timeout DURATION                how long to wait for the cluster (default: 30s)

Exit codes, as for a monitoring plugin: 0 ok, 1 warning, 2 critical (also if the cluster cannot be reached),
3 unknown (a check failed, or a usage error). See also: chronik-server help cli
`

var doctorExitCodes = map[admin.Status]int{admin.OK: 0, admin.Warning: 1, admin.Critical: 2, admin.Unknown: 3}

func doctorCommand() *cli.Command {
	c := adminCommand("doctor", "check the cluster for common problems", "", (*adminRun).doctor,
		repeatedFlag("skip", "checks to leave out"))
	unknown := func(err error) error {
		if _, decided := errors.AsType[*term.ExitError](err); err == nil || decided {
			return err
		}
		return &term.ExitError{Code: doctorExitCodes[admin.Unknown], Cause: err}
	}
	action := c.Action
	c.Action = func(c *cli.Context) error { return unknown(action(c)) }
	c.OnUsageError = func(c *cli.Context, err error, sub bool) error { return unknown(term.WrongUsage(c, err, sub)) }
	c.CustomHelpTemplate = doctorUsage
	return c
}

func (r *adminRun) doctor() error {
	skip := strings.FieldsFunc(strings.Join(r.values("skip"), ","), func(r rune) bool { return r == ',' })
	if err := admin.ValidateChecks(skip); err != nil {
		return term.Usage("--skip: %v", err)
	}
	report, err := r.examine()
	switch {
	case r.ctx.Err() != nil:
		return errInterrupted
	case err != nil:
		report = admin.Unreachable(err)
	default:
		report.Skip(skip)
	}
	if err := r.show(report, func(s *term.Sheet) { reportSheet(s, report) }); err != nil || report.Status == admin.OK {
		return err
	}
	return &term.ExitError{Code: doctorExitCodes[report.Status]}
}

// examine runs the checks. Nodes that do not answer make them slow, so it shows that it is still at work.
func (r *adminRun) examine() (report *admin.Report, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		report, err = query(r, r.client.Doctor)
	}()
	status, began := term.NewStatusLine(true), time.Now()
	defer status.Clear()
	for tick := time.Tick(time.Second); ; {
		select {
		case <-done:
			return report, err
		case <-tick:
			status.Update("checking the cluster: %v", time.Since(began).Round(time.Second))
		}
	}
}

// reportSheet begins with the one line that monitoring systems show.
func reportSheet(s *term.Sheet, r *admin.Report) {
	s.Line("%s: %s", strings.ToUpper(string(r.Status)), term.Plural(len(r.Findings), "finding"))
	for _, f := range r.Findings {
		s.Line("")
		s.Line("%s [%s] %s", f.Severity, f.Check, f.Problem)
		s.Line("  what to do: %s", f.Advice)
	}
	s.Line("")
	s.Row("CHECK", "STATUS")
	for _, c := range r.Checks {
		s.Row(c.Name, c.Status)
	}
}
