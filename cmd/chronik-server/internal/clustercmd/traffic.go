package clustercmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func trafficCommand() command.Command {
	return command.Command{
		Name: "traffic", Run: showTraffic, Example: "--interval 1s --price 0.01",
		Summary: "show the bytes between racks, their computed monthly cost, and possible savings",
		Details: "The default price is AWS's list price for both directions together. The exit code is 1 if a node is not counted.",
		Options: []command.Option{
			command.Duration("interval", 10*time.Second, "how long to measure"),
			command.StringOr("price", "DOLLARS", admin.DefaultTrafficPrice, "price of a GB between racks"),
			command.IntOr("top", "N", 10, "rows of topics to show"),
		},
	}
}

func showTraffic(r *command.Run) error {
	price, err := admin.ParseTrafficPrice(r.CLI.String("price"))
	o := admin.TrafficOptions{Interval: r.CLI.Duration("interval"), Price: price, Top: r.CLI.Int("top")}
	switch {
	case err != nil:
		return term.Usage("%v", err)
	case o.Interval < time.Second || o.Interval > 24*time.Hour:
		return term.Usage("--interval must be from 1s to 24h")
	case o.Top < 0:
		return term.Usage("--top must not be negative")
	}
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, o.Interval+r.Timeout)
	defer cancel()
	r.Progress.Update("measuring for %v", o.Interval)
	t, err := r.Client.Cluster.Traffic(ctx, o)
	if err != nil {
		return err
	}
	if err := r.Show(t, func(s *term.Sheet) { trafficSheet(s, t) }); err != nil {
		return err
	}
	var uncounted []int32
	for _, n := range t.Uncounted {
		uncounted = append(uncounted, n.Node)
	}
	if len(uncounted) > 0 {
		return fmt.Errorf("partial result; nodes whose traffic is unknown: %s", term.IDText(uncounted))
	}
	return nil
}

func trafficSheet(s *term.Sheet, t *admin.Traffic) {
	if len(t.Racks) == 0 {
		s.Line("No node has a rack, so no traffic is counted. Start each node with --rack ZONE.")
		return
	}
	s.Line("Racks: %s", strings.Join(t.Racks, ", "))
	for _, n := range t.Uncounted {
		s.Line("Partial result, without node %d: %s", n.Node, n.Error)
	}
	s.Line("")
	s.Row("KIND", "CROSSES", "$/MONTH", "RACK UNKNOWN", "$/MONTH")
	for _, r := range slices.Concat(t.Kinds, []admin.TrafficRow{t.Total}) {
		s.Row(r.Kind, rateText(r.Crossed), dollarText(r.Dollars, false), rateText(r.Unknown), dollarText(r.UnknownDollars, r.Unknown > 0))
	}
	if t.Store.Rate > 0 {
		s.Line("The object store carries another %s. That saves $%s a month, after $%s for its requests.",
			rateText(t.Store.Rate), dollarText(t.Store.Dollars, false), dollarText(t.Store.RequestDollars, false))
	}
	if len(t.Topics) > 0 {
		s.Line("")
		s.Row("TOPIC", "KIND", "CROSSES", "$/MONTH", "RACK UNKNOWN", "$/MONTH")
	}
	for _, r := range t.Topics {
		s.Row(r.Topic, r.Kind, rateText(r.Crossed), dollarText(r.Dollars, false), rateText(r.Unknown), dollarText(r.UnknownDollars, r.Unknown > 0))
	}
	if t.OmittedRows > 0 {
		s.Line("%s omitted; see --top.", term.Plural(t.OmittedRows, "row"))
	}
	s.Line("")
	s.Row("SETTING", "WOULD SAVE", "REQUESTS $/MONTH", "NET $/MONTH", "MOSTLY IN")
	for _, x := range t.Savings {
		s.Row(x.Setting, estimateMark(x.Estimate)+rateText(x.Rate), dollarText(x.RequestDollars, false), dollarText(x.Dollars, x.Estimate),
			strings.Join(x.Topics, ", "))
	}
	s.Line("")
	for _, warning := range t.Warnings {
		s.Line("Warning: %s.", warning)
	}
	for _, note := range t.Notes {
		s.Lines("%s", strings.Join(term.Wrap(note, 100), "\n"))
	}
}

func rateText(rate float64) string { return term.SizeText(int64(rate)) + "/s" }

func dollarText(dollars float64, estimate bool) string {
	return fmt.Sprintf("%s%.2f", estimateMark(estimate), dollars)
}

func estimateMark(estimate bool) string {
	if estimate {
		return "~"
	}
	return ""
}
