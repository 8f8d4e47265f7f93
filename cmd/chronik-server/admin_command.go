package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const adminOptions = `
Options of all these commands
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  -o, --output table|json|yaml      output format (default: table)
  --timeout DURATION                how long to wait for the cluster (default: 30s)

Exit codes: 1 if the operation was rejected or failed, 2 for a usage error. See also: chronik-server help cli
`

var errInterrupted = errors.New("interrupted")

// adminRun is one run of a command that is built on package admin.
type adminRun struct {
	*operator
	c      *cli.Context
	format string
	client *admin.Client
}

// adminCommand returns a subcommand with the common options. args names its arguments: [OPTIONAL], REPEATED...
func adminCommand(name, summary, args string, action func(*adminRun) error, flags ...cli.Flag) *cli.Command {
	return &cli.Command{
		Name: name, Usage: summary, ArgsUsage: args, OnUsageError: term.WrongUsage, HideHelpCommand: true,
		Flags: append(flags, bootstrapFlag(),
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table, json or yaml"},
			&cli.DurationFlag{Name: "timeout", Value: 30 * time.Second, Usage: "how long to wait for the cluster"}),
		Action: func(c *cli.Context) error {
			most := len(strings.Fields(args))
			least := most - strings.Count(args, "[")
			switch n := c.Args().Len(); {
			case n < least || n > most && !strings.Contains(args, "..."):
				return term.Usage("wrong number of arguments for %s (got %d); usage:\n  %s", name, n,
					strings.TrimSpace(c.Command.HelpName+" "+args))
			case !slices.Contains([]string{"table", "json", "yaml"}, c.String("output")):
				return term.Usage("invalid --output %q; use table, json or yaml", c.String("output"))
			case c.Duration("timeout") <= 0:
				return term.Usage("--timeout must be positive, for example 30s")
			}
			return operate(c, func(o *operator, c *cli.Context) error {
				err := action(&adminRun{o, c, c.String("output"), admin.New(o.cl)})
				switch {
				case err != nil && o.ctx.Err() != nil && !errors.Is(err, errInterrupted):
					return errInterrupted
				case errors.Is(err, context.DeadlineExceeded):
					return fmt.Errorf("%w; check the cluster with %s", err, o.command("doctor"))
				}
				return err
			})
		},
	}
}

// commandGroup returns a command that has only subcommands. They share its help text.
func commandGroup(name, summary, help string, commands ...*cli.Command) *cli.Command {
	var names []string
	for _, c := range commands {
		c.CustomHelpTemplate, names = help, append(names, c.Name)
	}
	return &cli.Command{
		Name: name, Usage: summary, ArgsUsage: "COMMAND", Subcommands: commands,
		CustomHelpTemplate: help, OnUsageError: term.WrongUsage, HideHelpCommand: true,
		Action: func(c *cli.Context) error {
			if c.Args().Len() == 0 {
				return term.Usage("missing command for %s; available: %s", name, strings.Join(names, ", "))
			}
			return term.Usage("unknown command %q for %s; available: %s", c.Args().First(), name, strings.Join(names, ", "))
		},
	}
}

// do runs one exchange with the cluster within --timeout. The first one also checks the bootstrap servers, so usage
// errors are reported without a cluster.
func (r *adminRun) do(step func(context.Context) error) error {
	if err := r.meetOnce(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.c.Duration("timeout"))
	defer cancel()
	return step(ctx)
}

// query is do for a step with a result.
func query[T any](r *adminRun, step func(context.Context) (T, error)) (result T, err error) {
	err = r.do(func(ctx context.Context) (err error) {
		result, err = step(ctx)
		return err
	})
	return result, err
}

// number returns an option that must be within a range if it is given.
func (r *adminRun) number(name string, least, most int64) (int64, error) {
	n := r.c.Int64(name)
	if r.c.IsSet(name) && (n < least || n > most) {
		return 0, term.Usage("--%s %d: must be between %d and %d", name, n, least, most)
	}
	return n, nil
}

// repeated is an option that may be given several times. Unlike cli's, it does not split values at commas.
type repeated []string

func (v *repeated) Set(s string) error { *v = append(*v, s); return nil }
func (v *repeated) String() string     { return strings.Join(*v, " ") }

func repeatedFlag(name, help string) cli.Flag {
	return &cli.GenericFlag{Name: name, Usage: help, Value: &repeated{}}
}

func (r *adminRun) values(name string) []string { return *r.c.Generic(name).(*repeated) }

// parsePairs reads KEY=VALUE arguments.
func parsePairs(pairs []string) (map[string]string, error) {
	out := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, term.Usage("invalid config %q; use KEY=VALUE", pair)
		}
		if _, twice := out[key]; twice {
			return nil, term.Usage("config %s is specified more than once", key)
		}
		out[key] = value
	}
	return out, nil
}

// parsePartitions reads lists such as "0,2".
func parsePartitions(lists ...string) (out []int32, err error) {
	for _, list := range lists {
		for word := range strings.SplitSeq(list, ",") {
			n, err := strconv.ParseUint(word, 10, 31)
			if err != nil {
				return nil, term.Usage("invalid partition %q; use numbers, for example 0,2", word)
			}
			out = append(out, int32(n))
		}
	}
	return out, nil
}

// parseTime reads a duration before now, or a date, which is local unless it has a zone.
func parseTime(text string, now time.Time) (time.Time, bool) {
	const day = 24 * time.Hour
	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d), d >= 0 && strings.TrimLeft(text, "+-") != "0" // a bare 0 could mean now, 1970 or an offset
	}
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 32)
		return now.Add(-time.Duration(n) * day), err == nil && n < math.MaxInt64/uint64(day)
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// positionFlags names the options with which a command takes a position. An empty name is not offered.
type positionFlags struct{ start, end, offset, time string }

// position returns the one position that was given. If there is none, it returns fallback, or fails if that is nil.
func (r *adminRun) position(f positionFlags, fallback *admin.Position) (admin.Position, error) {
	var offered []string
	var given []admin.Position
	for _, name := range []string{f.start, f.end, f.offset, f.time} {
		if name == "" {
			continue
		}
		switch offered = append(offered, "--"+name); {
		case !r.c.IsSet(name):
		case name == f.start && r.c.Bool(name):
			given = append(given, admin.Start())
		case name == f.end && r.c.Bool(name):
			given = append(given, admin.End())
		case name == f.offset:
			given = append(given, admin.AtOffset(r.c.Int64(name)))
		case name == f.time:
			t, ok := parseTime(r.c.String(name), time.Now())
			if !ok {
				return admin.End(), term.Usage("--%s: invalid time %q; use an age such as 10m or 7d, "+
					"or a date such as 2026-01-31, 2026-01-31T14:00 or 2026-01-31T14:00:00Z", name, r.c.String(name))
			}
			given = append(given, admin.AtTime(t))
		}
	}
	switch {
	case len(given) == 1:
		return given[0], nil
	case len(given) == 0 && fallback != nil:
		return *fallback, nil
	}
	return admin.End(), term.Usage("specify one of %s", strings.Join(offered, ", "))
}

func yesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"}
}

func dryRunFlag() cli.Flag { return &cli.BoolFlag{Name: "dry-run", Usage: "only print the plan"} }

// show prints a result in the format of --output.
func (r *adminRun) show(result any, table func(*term.Sheet)) error {
	switch r.format {
	case "json":
		return term.WritePrintableJSON(r.out, result)
	case "yaml":
		return term.WriteJSONAsYAML(r.out, result)
	}
	return term.WriteSheet(r.out, table)
}
