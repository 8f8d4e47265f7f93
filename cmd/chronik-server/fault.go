package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/faults"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/credentials"
	"chronik/protocol/kafka"
)

const faultUsage = `chronik-server fault COMMAND [OPTIONS]

Injects faults into a node that was started with --enable-fault-injection.

  add KIND --for DURATION [OPTIONS]   inject a fault that expires after DURATION
  list                                list active faults
  clear [ID]                          remove one fault, or all

Fault kinds
  pause-replica --partition TOPIC-P   pause message delivery to this node's replica
  drop-link --node N [--direction to|from|both]
                                      drop traffic to node N, from it, or both (default)
  delay-link --node N --delay DURATION [--direction to|from|both]
                                      delay traffic to node N, from it, or both (default)
  fail-fsync                          fail the next fsync, which makes the process exit
  slow-fsync --delay DURATION         delay every fsync
  fill-disk                           simulate a full disk

Options
  --metrics-server HOST:PORT    metrics address of the node (default: localhost:9093)
  --for DURATION                how long the fault lasts, at most 1h; required by add
  --delay DURATION              added delay, at most 30s
  -o, --output table|json       output format (default: table)

Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

// faultCommand returns the command that injects faults, through the HTTP server of a node.
func faultCommand() *cli.Command {
	sub := func(name, usage, args string, action func(*rehearsal, *cli.Context) error, flags ...cli.Flag) *cli.Command {
		return &cli.Command{
			Name: name, Usage: usage, ArgsUsage: args, CustomHelpTemplate: faultUsage, OnUsageError: term.WrongUsage, HideHelpCommand: true,
			Flags: append([]cli.Flag{
				&cli.StringFlag{Name: "metrics-server", Value: "localhost:9093", Usage: "metrics address of the node"},
				&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table or json"}}, flags...),
			Action: func(c *cli.Context) error { return rehearse(c, action) },
		}
	}
	return &cli.Command{
		Name: "fault", Usage: "inject faults into a node", ArgsUsage: "COMMAND",
		CustomHelpTemplate: faultUsage, OnUsageError: term.WrongUsage, HideHelpCommand: true,
		Action: func(c *cli.Context) error {
			if c.Args().Len() == 0 {
				return term.Usage("missing command for fault; available: add, list, clear")
			}
			return term.Usage("unknown command %q for fault; available: add, list, clear", c.Args().First())
		},
		Subcommands: []*cli.Command{
			sub("add", "inject a fault", "KIND", (*rehearsal).add,
				&cli.StringFlag{Name: "partition", Usage: "partition whose replica is paused"},
				&cli.IntFlag{Name: "node", Usage: "id of the peer node"},
				&cli.StringFlag{Name: "direction", Usage: "to, from or both"},
				&cli.DurationFlag{Name: "delay", Usage: "added delay"},
				&cli.DurationFlag{Name: "for", Usage: "how long the fault lasts"}),
			sub("list", "list active faults", "", (*rehearsal).list),
			sub("clear", "remove one fault, or all", "[ID]", (*rehearsal).clear),
		},
	}
}

// rehearsal is one run of a fault command.
type rehearsal struct {
	credentials credentials.Credentials

	ctx  context.Context // ends with Ctrl-C
	addr string
	json bool
	out  io.Writer
}

func rehearse(c *cli.Context, action func(*rehearsal, *cli.Context) error) error {
	r := &rehearsal{addr: c.String("metrics-server"), json: c.String("output") == "json", out: c.App.Writer}
	host, port, err := net.SplitHostPort(r.addr)
	if n, bad := strconv.Atoi(port); err != nil || host == "" || bad != nil || n < 1 || n > 65535 {
		return term.Usage("--metrics-server: invalid address %q; use HOST:PORT, for example localhost:9093", r.addr)
	}
	if o := c.String("output"); !slices.Contains([]string{"table", "json"}, o) {
		return term.Usage("invalid --output %q; use table or json", o)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	r.ctx = ctx
	if r.credentials, err = credentials.FromFlags(c); err != nil {
		return term.Usage("%v", err)
	}
	return action(r, c)
}

func (r *rehearsal) add(c *cli.Context) error {
	if c.Args().Len() != 1 {
		return term.Usage("wrong number of arguments for add (got %d); usage:\n"+
			"  chronik-server fault add KIND --for DURATION\n"+
			"available kinds: %s", c.Args().Len(), strings.Join(faults.Kinds, ", "))
	}
	f := message.Fault{Kind: c.Args().First(), Partition: c.String("partition"), Direction: c.String("direction"), Delay: message.Span(c.Duration("delay")),
		For: message.Span(c.Duration("for"))}
	if c.IsSet("node") {
		n := kafka.NodeID(c.Int("node"))
		f.Node = &n
	}
	asked := f
	if err := faults.Check(&asked); err != nil {
		return term.Usage("%v", err)
	}
	body := map[string]any{"kind": f.Kind, "for": f.For}
	if f.Partition != "" {
		body["partition"] = f.Partition
	}
	if f.Node != nil {
		body["node"] = *f.Node
	}
	if f.Direction != "" {
		body["direction"] = f.Direction
	}
	if f.Delay != 0 {
		body["delay"] = f.Delay
	}
	b, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return r.show(r.call(http.MethodPost, "/faults", b))
}

func (r *rehearsal) list(c *cli.Context) error {
	if c.Args().Len() != 0 {
		return term.Usage("list takes no arguments")
	}
	return r.show(r.call(http.MethodGet, "/faults", nil))
}

func (r *rehearsal) clear(c *cli.Context) error {
	path := "/faults"
	if c.Args().Len() > 1 {
		return term.Usage("clear takes at most one fault id")
	}
	if id := c.Args().First(); id != "" {
		if n, err := strconv.ParseUint(id, 10, 31); err != nil || n == 0 {
			return term.Usage("invalid fault id %q; see fault list", id)
		}
		path += "/" + id
	}
	list, err := r.call(http.MethodDelete, path, nil)
	if err != nil || r.json {
		return r.show(list, err)
	}
	_, err = fmt.Fprintf(r.out, "node %d: %s removed\n", list.Node, term.Plural(len(list.Faults), "fault"))
	return err
}

// call sends a request to the node and returns the faults in its response.
func (r *rehearsal) call(method, path string, body []byte) (*faults.List, error) {
	req, err := http.NewRequestWithContext(r.ctx, method, "http://"+r.addr+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := r.credentials.Do(req)
	if err != nil {
		return nil, fmt.Errorf("--metrics-server: cannot reach %s (%w); use the metrics address of a running node",
			r.addr, cmp.Or(errors.Unwrap(err), err))
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return nil, err
	}
	var refused faults.Refusal
	if resp.StatusCode >= 300 {
		if json.Unmarshal(b, &refused) == nil && refused.Error != "" {
			return nil, errors.New(refused.Error)
		}
		return nil, fmt.Errorf("%s returned %s: not a Chronik metrics port, or an older version", r.addr, resp.Status)
	}
	list := &faults.List{}
	if err := json.Unmarshal(b, list); err != nil {
		return nil, fmt.Errorf("%s returned an unexpected response: not a Chronik metrics port", r.addr)
	}
	return list, nil
}

// show prints a node's faults.
func (r *rehearsal) show(list *faults.List, err error) error {
	if err != nil {
		return err
	}
	if r.json {
		e := json.NewEncoder(r.out)
		e.SetIndent("", "  ")
		return e.Encode(list)
	}
	if len(list.Faults) == 0 {
		_, err := fmt.Fprintf(r.out, "node %d: no faults\n", list.Node)
		return err
	}
	w := tabwriter.NewWriter(r.out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tFAULT\tTARGET\tDELAY\tSTARTED\tEXPIRES IN")
	for _, f := range list.Faults {
		of := fmt.Sprintf("node %d", list.Node)
		switch {
		case f.Partition != "":
			of = f.Partition + " on " + of
		case f.Node != nil:
			way := map[string]string{"to": "node %d to node %d", "from": "node %[2]d to node %[1]d", "both": "node %d and node %d"}[f.Direction]
			of = fmt.Sprintf(way, list.Node, *f.Node)
		}
		delay := ""
		if f.Delay > 0 {
			delay = f.Delay.String()
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\n", f.ID, f.Kind, of, delay, f.Began.Local().Format(time.DateTime), time.Until(f.Ends).Round(100*time.Millisecond))
	}
	return w.Flush()
}
