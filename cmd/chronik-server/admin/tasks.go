package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/node/background"
	"chronik/actors/node/health"
)

// NodeTasks is the background work of one node.
type NodeTasks struct {
	Node int32 `json:"node"`
	// Tasks is nil if the node's tasks are unknown. Error then says why.
	Tasks []background.Task `json:"tasks,omitzero"`
	Error string            `json:"error,omitempty"`
}

var errNodeDown = errors.New("the node is down")

// Tasks returns the background work of all brokers and dedicated controllers, ordered by node.
func (svc *ClusterService) Tasks(ctx context.Context) ([]NodeTasks, error) {
	nodes, err := svc.client.Nodes.List(ctx)
	if err != nil {
		return nil, err
	}
	f := facts{nodes: make([]nodeFacts, len(nodes))}
	parallel(len(nodes), len(nodes), func(i int) { f.nodes[i] = svc.reportOf(ctx, nodes[i]) })
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return f.tasks()
}

func (svc *ClusterService) reportOf(ctx context.Context, n Node) nodeFacts {
	if !n.Online {
		return nodeFacts{id: n.ID, unreachable: errNodeDown}
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	report, err := svc.client.Nodes.Report(ctx, n.ID)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nodeFacts{id: n.ID, refused: err}
	case err != nil:
		return nodeFacts{id: n.ID, unreachable: err}
	}
	return nodeFacts{id: n.ID, health: &report}
}

func (f *facts) tasks() ([]NodeTasks, error) {
	const tooOld = "the node does not report tasks, which needs Chronik 0.6.0"
	all := []NodeTasks{}
	for _, n := range f.members() {
		row := NodeTasks{Node: n.id}
		switch {
		case n.refused != nil:
			return nil, n.refused
		case errors.Is(n.unreachable, context.DeadlineExceeded):
			row.Error = "the node did not answer in time"
		case errors.Is(n.unreachable, kerr.UnsupportedVersion):
			row.Error = tooOld
		case n.unreachable != nil:
			row.Error = n.unreachable.Error()
		case n.health == nil:
			row.Error = "no broker reaches this controller"
		case n.health.Tasks == nil:
			row.Error = tooOld
		default:
			row.Tasks = n.health.Tasks
		}
		all = append(all, row)
	}
	slices.SortFunc(all, func(a, b NodeTasks) int { return cmp.Compare(a.Node, b.Node) })
	return all, nil
}

// checkTasks has only the nodes' conditions as findings. It is skipped, not passed, while a node's release reports no tasks.
func checkTasks(e *examination) {
	unreported := false
	e.eachReport(func(_ int32, r *health.Report) { unreported = unreported || r.Tasks == nil })
	e.skipped = e.skipped || unreported
}
