package admin

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/budget"
	"chronik/protocol/extension"
)

// GroupFilter selects groups without members.
type GroupFilter struct {
	// Pattern matches the whole name; * stands for any text.
	Pattern string
	// Generated, if set, selects only the generated names with this budget.Prefix.
	Generated string
	// Idle is the least time since the last member left and since the last commit.
	Idle time.Duration
}

// Select returns the sorted names of the groups that pass a filter, and the number of those whose names match but that
// are in use. With an *IncompleteError it returns those that it found.
func (svc *GroupService) Select(ctx context.Context, f GroupFilter) (names []string, inUse int, err error) {
	pattern, err := regexp.Compile(`(?s)^` + strings.ReplaceAll(regexp.QuoteMeta(f.Pattern), `\*`, `.*`) + `$`)
	if err != nil {
		return nil, 0, fmt.Errorf("invalid pattern: %w", err)
	}
	req := kmsg.NewListGroupsRequest()
	extension.SetIdle(&req.UnknownTags, 0)
	groups, err := askNodes(ctx, svc.client, func(node int32) ([]kmsg.ListGroupsResponseGroup, error) {
		return svc.askForList(ctx, node, req)
	})
	for _, g := range groups {
		idle, known := extension.Idle(&g.UnknownTags)
		switch {
		case !pattern.MatchString(g.Group):
		case f.Generated != "" && (g.Group == f.Generated || budget.Prefix(g.Group) != f.Generated):
		case f.Idle > 0 && !known:
			return nil, 0, fmt.Errorf("the coordinator of group %q does not report idle times; that needs Chronik 0.6.0", g.Group)
		case g.GroupState != "Empty", idle < f.Idle:
			inUse++
		default:
			names = append(names, g.Group)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), inUse, err
}

// DeleteIdle deletes those of some groups that still have no members, and have still been idle for a time. It returns the
// groups that are gone, and those that it kept since they are in use again. A group that fails does not stop the others.
func (svc *GroupService) DeleteIdle(ctx context.Context, names []string, idle time.Duration) (deleted, kept []string, err error) {
	err = retry(ctx, func() (failure error) {
		byNode := map[int32][]string{}
		var failed []string
		note := func(err error, groups ...string) {
			failed = append(failed, groups...)
			if failure == nil || kerr.IsRetriable(err) {
				failure = fmt.Errorf("cannot delete group %q: %w", groups[0], err)
			}
		}
		// The client would split the request by coordinator itself, but without its tagged fields.
		for _, c := range svc.client.adm.FindGroupCoordinators(ctx, names...).Sorted() {
			if c.Err != nil {
				note(c.Err, c.Name)
			} else {
				byNode[c.NodeID] = append(byNode[c.NodeID], c.Name)
			}
		}
		for node, groups := range byNode {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Groups = groups
			extension.SetIdle(&req.UnknownTags, idle)
			resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(node)))
			if err != nil {
				note(err, groups...)
				continue
			}
			for _, g := range resp.Groups {
				switch g.ErrorCode {
				case 0, kerr.GroupIDNotFound.Code:
					deleted = append(deleted, g.Group)
				case kerr.NonEmptyGroup.Code:
					kept = append(kept, g.Group)
				default:
					note(kerr.ErrorForCode(g.ErrorCode), g.Group)
				}
			}
		}
		names = failed
		return failure
	})
	slices.Sort(deleted)
	return deleted, kept, err
}
