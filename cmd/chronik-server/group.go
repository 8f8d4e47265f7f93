package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"chronik/actors/group"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kerror"
)

// groupFlight is the output of `group why`, in all formats.
type groupFlight struct {
	Coordinator  int32 `json:"coordinator" yaml:"coordinator"`
	group.Flight `yaml:",inline"`
}

func (r *adminRun) groupWhy() error {
	o := r.operator
	if err := o.meet(); err != nil {
		return err
	}
	if err := o.lookAtTopics(&view{}, "__consumer_offsets"); err != nil { // the client has to learn the nodes' addresses
		return err
	}
	f, err := o.flight(r.c.Args().First())
	if err != nil {
		return err
	}
	switch r.format {
	case "json":
		return term.WritePrintableJSON(o.out, f)
	case "yaml":
		var node yaml.Node
		if err := node.Encode(f); err != nil {
			return err
		}
		return term.WritePrintableYAML(o.out, &node)
	}
	return f.table(o.out)
}

// flight asks the group's coordinator. If the coordinator is changing, it retries.
func (o *operator) flight(name string) (*groupFlight, error) {
	ctx, cancel := o.call()
	defer cancel()
	for {
		f, err := o.flightOnce(ctx, name)
		var later *laterError
		if !errors.As(err, &later) {
			return f, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("group %s: %w", name, later.err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// laterError marks an error that goes away, since the coordinator is changing.
type laterError struct{ err error }

func (e *laterError) Error() string { return e.err.Error() }

func (o *operator) flightOnce(ctx context.Context, name string) (*groupFlight, error) {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = name, []string{name}
	found, err := find.RequestWith(ctx, o.cl)
	if err != nil {
		return nil, fmt.Errorf("cannot find the coordinator of group %s: %w", name, err)
	}
	at := found.NodeID
	code, text := found.ErrorCode, found.ErrorMessage
	if len(found.Coordinators) > 0 {
		at, code, text = found.Coordinators[0].NodeID, found.Coordinators[0].ErrorCode, found.Coordinators[0].ErrorMessage
	}
	if code != 0 {
		return nil, &laterError{refusalOf(code, text)}
	}
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{name}
	req.UnknownTags.Set(group.WhyTag, []byte{})
	r, err := o.cl.Broker(int(at)).RetriableRequest(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("cannot query node %d, the coordinator of group %s: %w", at, name, err)
	}
	x := r.(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
	f := &groupFlight{Coordinator: at}
	told := false
	x.UnknownTags.Each(func(tag uint32, b []byte) {
		told = told || tag == group.WhyTag && json.Unmarshal(b, &f.Flight) == nil
	})
	switch {
	case told:
		return f, nil
	case slices.Contains([]int16{14, 15, 16}, x.ErrorCode):
		return nil, &laterError{refusalOf(x.ErrorCode, x.ErrorMessage)}
	case x.ErrorCode == int16(kerror.GroupIDNotFound):
		return nil, fmt.Errorf("group %q does not exist", name)
	case x.ErrorCode != 0:
		return nil, fmt.Errorf("coordinator (node %d): %w", at, refusalOf(x.ErrorCode, x.ErrorMessage))
	}
	return nil, fmt.Errorf(
		"node %d, the coordinator of group %s, runs an older version that keeps no rebalance history", at, name)
}

// table prints the rebalances for people, the newest last.
func (f *groupFlight) table(out io.Writer) error {
	fmt.Fprintf(out, "group %s (%s): %s, epoch %d; coordinated by node %d since %s\n",
		term.Printable(f.Group), f.Type, f.State, f.Epoch, f.Coordinator, f.Since.Local().Format(time.DateTime))
	for _, w := range f.Waiting {
		fmt.Fprintf(out, "waiting for %s\n", term.Printable(w))
	}
	if len(f.Episodes) == 0 {
		_, err := fmt.Fprintln(out, "no rebalances since then")
		return err
	}
	if f.Dropped > 0 {
		fmt.Fprintf(out, "%s no longer kept\n", term.Plural(f.Dropped, "earlier rebalance"))
	}
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "\nSTARTED\tDURATION\tEPOCH\tMEMBERS\tCAUSE")
	for _, e := range f.Episodes {
		took, epoch, members := "in progress", "", ""
		switch {
		case e.TookMs < -1:
			took = "unknown"
		case e.TookMs >= 0:
			took, epoch, members = (time.Duration(e.TookMs) * time.Millisecond).String(), fmt.Sprint(e.Epoch), fmt.Sprint(e.Members)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", e.Began.Local().Format("2006-01-02 15:04:05.000"), took, epoch, members, term.Printable(e.Why))
		for _, also := range e.Also {
			fmt.Fprintf(w, "\t\t\t\t  and %s\n", term.Printable(also))
		}
		if e.Left > 0 {
			fmt.Fprintf(w, "\t\t\t\t  and %d more\n", e.Left)
		}
	}
	return w.Flush()
}
