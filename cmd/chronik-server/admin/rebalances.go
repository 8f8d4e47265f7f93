package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
)

// Rebalances is a group's rebalance history.
type Rebalances struct {
	Coordinator    int32 `json:"coordinator" yaml:"coordinator"`
	message.Flight `yaml:",inline"`
}

// Rebalances asks the group's coordinator. If the coordinator is changing, it retries.
func (svc *GroupService) Rebalances(ctx context.Context, name string) (out *Rebalances, err error) {
	err = retry(ctx, func() error {
		node, err := svc.client.coordinator(ctx, name)
		if err != nil {
			return fmt.Errorf("cannot find the coordinator of group %q: %w", name, err)
		}
		flights, err := extension.Do(ctx, svc.client.toNode(node), admincall.GroupWhy, []string{name})
		switch {
		case errors.Is(err, kerr.GroupIDNotFound), err == nil && len(flights) == 0:
			return fail(ErrNotFound, "group %q does not exist", name)
		case err != nil:
			return fmt.Errorf("node %d, the coordinator of group %q: %w", node, name, err)
		}
		out = &Rebalances{node, flights[0]}
		out.Episodes = list(out.Episodes)
		return nil
	})
	return out, err
}

// flights returns the rebalance histories of all groups that have one which the user may see.
func (svc *GroupService) flights(ctx context.Context) ([]message.Flight, error) {
	return askNodes(ctx, svc.client, func(node int32) (out []message.Flight, err error) {
		groups, err := svc.listAt(ctx, node)
		if err != nil {
			return nil, err
		}
		for batch := range slices.Chunk(groups, 100) {
			var names []string
			for _, g := range batch {
				names = append(names, g.Name)
			}
			flights, resp, err := extension.Exchange(ctx, svc.client.kafka.Broker(int(node)), admincall.GroupWhy, names)
			if resp == nil {
				return nil, fmt.Errorf("cannot describe groups: %w", err)
			}
			out = append(out, flights...)
		}
		return out, nil
	})
}
