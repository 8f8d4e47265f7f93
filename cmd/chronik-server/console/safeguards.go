package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"chronik/actors/node/health"
)

// nodeReports holds the health reports of the brokers and dedicated controllers.
type nodeReports struct {
	byNode map[int32]*health.Report
	// aclsOff is true for the brokers without an authorizer.
	aclsOff map[int32]bool
	// complete is set if every member has answered.
	complete bool
}

// reports asks all brokers, and notes the members that do not answer.
func (c *call) reports() nodeReports {
	before := len(c.partial().Missing)
	out := nodeReports{byNode: map[int32]*health.Report{}, aclsOff: map[int32]bool{}}
	var mu sync.Mutex
	parts := map[string]func(context.Context) error{}
	for _, node := range c.online() {
		parts[fmt.Sprintf("the report of node %d", node)] = func(ctx context.Context) error {
			report, err := c.admin.Nodes.Report(ctx, node)
			if err != nil {
				return err
			}
			enforced, err := c.admin.Nodes.EnforcesACLs(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			out.byNode[node], out.aclsOff[node] = &report, err == nil && !enforced
			for id, controller := range report.Controllers {
				if out.byNode[id] == nil {
					out.byNode[id] = controller
				}
			}
			return err
		}
	}
	c.optional(parts)
	for id, report := range out.byNode {
		if report == nil {
			c.noteMissing(fmt.Sprintf("the report of controller %d", id), errors.New("no broker reaches it"))
			delete(out.byNode, id)
		}
	}
	out.complete = len(out.byNode) > 0 && len(c.partial().Missing) == before
	return out
}

// securityStatus judges the Kafka listeners, the peer ports and the authorizers of all nodes.
type securityStatus struct {
	// State is secured, partial (logins are needed from the network, but there are gaps), local (no login is needed, but
	// only on loopback addresses), open or unknown.
	State string   `json:"state"`
	Gaps  []string `json:"gaps"`
}

func (r nodeReports) security() securityStatus {
	nodes := map[string][]string{} // by gap
	var open, reachable, authenticates bool
	for _, id := range slices.Sorted(maps.Keys(r.byNode)) {
		note := func(gap string) { nodes[gap] = append(nodes[gap], "node "+strconv.Itoa(int(id))) }
		if r.aclsOff[id] {
			note("ACLs are not enforced")
		}
		for _, p := range r.byNode[id].Ports {
			exposed := p.Exposed()
			reachable = reachable || exposed
			open = open || (exposed && !p.Authenticates)
			authenticates = authenticates || (p.Authenticates && !p.Peer)
			switch {
			case p.Peer && !p.Authenticates:
				note("the peer port needs no secret")
			case !p.Authenticates:
				note("listener " + p.Name + " needs no login")
			case !p.Encrypts:
				note("listener " + p.Name + " is not encrypted")
			}
		}
	}
	out := securityStatus{Gaps: []string{}}
	for _, gap := range slices.Sorted(maps.Keys(nodes)) {
		out.Gaps = append(out.Gaps, gap+" on "+health.SomeOf(nodes[gap]))
	}
	switch {
	case open:
		out.State = "open"
	case !r.complete: // a silent node may be open
		out.State = "unknown"
	case len(out.Gaps) == 0:
		out.State = "secured"
	case !authenticates && !reachable:
		out.State = "local"
	default:
		out.State = "partial"
	}
	return out
}

type safeguards struct {
	Security securityStatus `json:"security"`
	Backup   backupStatus   `json:"backup"`
	partial
}

func (c *call) safeguards() (safeguards, error) {
	reports := c.reports()
	backup := reports.backupStatus(c.console.now(), c.console.Node.Config().Backup.VerifyInterval)
	return safeguards{reports.security(), backup, c.partial()}, nil
}
