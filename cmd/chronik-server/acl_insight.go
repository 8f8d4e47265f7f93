package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/actors/audit"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol"
	"chronik/protocol/acl"
)

// control sends a Control to one node, or to any if node is negative. It works after Ctrl-C too, which ends an
// observation.
func (o *operator) control(node int32, ask audit.Control) (answer audit.Answer, err error) {
	body, err := json.Marshal(ask)
	if err != nil {
		return answer, err
	}
	req := kmsg.NewPtrCreateACLsRequest()
	req.UnknownTags.Set(audit.Tag, body)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(o.ctx), callPatience)
	defer cancel()
	send := o.cl.Request
	if node >= 0 {
		send = o.cl.Broker(int(node)).RetriableRequest
	}
	r, err := send(ctx, req)
	if err != nil {
		return answer, err
	}
	// A refusal of a request without creations has no place for an error.
	err = errors.New("refused; this needs Alter on the cluster, and authorizer.class.name on the node")
	if b, ok := protocol.Tag(&r.(*kmsg.CreateACLsResponse).UnknownTags, audit.Tag); ok {
		err = json.Unmarshal(b, &answer)
	}
	if err == nil && answer.Error != "" {
		err = errors.New(answer.Error)
	}
	return answer, err
}

// observedNodes checks the principal of why or learn, and returns the ids of the nodes that are up.
func (o *operator) observedNodes(principal string) (ids []int32, err error) {
	if err := acl.ValidatePrincipal(principal); err != nil {
		return nil, term.Usage("%v", err)
	}
	resp, err := request[*kmsg.MetadataResponse](o, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

// denialView is a denial in the output of `acl why`.
type denialView struct {
	Node int32 `json:"node"`
	audit.Denied
	// Commands would allow the request.
	Commands []string `json:"commands"`
}

func (o *operator) aclWhy(c *cli.Context) error {
	principal := c.Args().First()
	nodes, err := o.observedNodes(principal)
	if err != nil {
		return err
	}
	denials, answered := []denialView{}, false
	var missed error
	for _, node := range nodes {
		answer, err := o.control(node, audit.Control{Principal: principal})
		if answered = answered || err == nil; err != nil {
			missed = errors.Join(missed, fmt.Errorf("node %d: %w", node, err))
		}
		for _, d := range answer.Denials {
			denials = append(denials, denialView{node, d, o.cure(d)})
		}
	}
	slices.SortStableFunc(denials, func(a, b denialView) int { return a.Last.Compare(b.Last) })
	switch {
	case !answered:
		return missed
	case c.String("output") == "json":
		return errors.Join(term.WritePrintableJSON(o.out, denials), missed)
	case len(denials) == 0:
		_, err := fmt.Fprintf(o.out, "no recent denials of %q\n", principal)
		return errors.Join(err, missed)
	}
	return errors.Join(o.printDenials(denials), missed)
}

// cure returns the commands that would allow a request.
func (o *operator) cure(d audit.Denied) []string {
	commands := []string{}
	if d.Reason == acl.ByACL {
		commands = append(commands, o.aclCommandLine("delete", d.Rule))
	}
	for _, a := range acl.Least([]acl.Request{d.Request}, nil) {
		commands = append(commands, o.aclCommandLine("add", a))
	}
	return commands
}

func (o *operator) printDenials(denials []denialView) error {
	rows := [][]string{{"LAST", "COUNT", "NODE", "PRINCIPAL", "HOST", "API", "OPERATION", "RESOURCE", "NAME", "REASON"}}
	var commands []string
	listed := map[string]bool{}
	for _, d := range denials {
		reason := string(d.Reason)
		if d.Reason == acl.ByACL {
			reason = d.Rule.String()
		}
		rows = append(rows, []string{d.Last.Local().Format(time.DateTime), fmt.Sprint(d.Count), fmt.Sprint(d.Node),
			d.Principal, d.Host, d.API, d.Operation.String(), d.Resource.String(), d.Name, reason})
		for _, command := range d.Commands {
			if !listed[command] {
				listed[command], commands = true, append(commands, command)
			}
		}
	}
	if err := printRows(o.out, rows); err != nil || len(commands) == 0 {
		return err
	}
	_, err := fmt.Fprintf(o.out, "\nTo allow these requests:\n  %s\n", strings.Join(commands, "\n  "))
	return err
}

// collectEvery is how often `acl learn` reads the nodes' findings, which a restart would lose.
const collectEvery = 5 * time.Second

func (o *operator) aclLearn(c *cli.Context) error {
	principal, length := c.Args().First(), 5*time.Minute
	if c.IsSet("duration") {
		var err error
		if length, err = time.ParseDuration(c.String("duration")); err != nil || length < time.Millisecond {
			return term.Usage("--duration: invalid value %q; write it like 90s or 10m", c.String("duration"))
		}
	}
	nodes, err := o.observedNodes(principal)
	if err != nil {
		return err
	}
	millis := length.Milliseconds()
	started, err := o.control(-1, audit.Control{Principal: principal, ObserveMs: &millis})
	if err != nil {
		return fmt.Errorf("cannot start the observation: %w", err)
	}
	_, _ = fmt.Fprintf(c.App.ErrWriter, "observing %q for %v; its requests are not refused meanwhile. Start the "+
		"client now, and press Ctrl-C when it has done all that it does.\n", principal, length)
	needs := map[acl.Request]bool{}
	collect := func() (missed error) {
		if now, err := o.observedNodes(principal); err == nil {
			nodes = slices.Compact(slices.Sorted(slices.Values(append(nodes, now...))))
		}
		for _, node := range nodes {
			answer, err := o.control(node, audit.Control{Principal: principal, Observation: started.Observation})
			if err == nil && answer.Incomplete {
				err = errors.New("it had no room for all requests; observe fewer clients at a time")
			}
			if err != nil {
				missed = errors.Join(missed, fmt.Errorf("the ACLs may be incomplete: node %d: %w", node, err))
			}
			for _, r := range answer.Needs {
				needs[r] = true
			}
		}
		return missed
	}
	ctx, cancel := context.WithTimeout(o.ctx, length)
	defer cancel()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(collectEvery):
			_ = collect() // only the last round counts: a node keeps its findings
		}
	}
	_, ended := o.control(-1, audit.Control{Principal: principal, ObserveMs: new(int64)})
	if ended != nil {
		ended = fmt.Errorf("cannot end the observation, which lasts until %s: %w",
			time.UnixMilli(started.Observation).Format(time.DateTime), ended)
	}
	missed := collect()
	return errors.Join(o.printLearned(c, needs), ended, missed)
}

func (o *operator) printLearned(c *cli.Context, needs map[acl.Request]bool) error {
	acls := acl.Least(slices.Collect(maps.Keys(needs)), strings.Split(c.String("prefix"), ","))
	if len(needs) == 0 {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "no request needed a permission; super users are not observed")
	}
	if c.String("output") == "json" {
		return o.printACLs(c, acls)
	}
	for _, a := range acls {
		if _, err := fmt.Fprintln(o.out, o.aclCommandLine("add", a)); err != nil {
			return err
		}
	}
	return nil
}
