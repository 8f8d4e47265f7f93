package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
)

// Prune deletes those of a link's orphans that are still orphaned, and adds the results to out. It uses DeleteTopics, so the
// usual ACLs, audit events and protections apply. Topics are given by id, since a new mirror may take an orphan's name.
func (svc *LinkService) Prune(ctx context.Context, link string, orphans []admincall.LinkOrphan, out *admincall.LinkOutcome) error {
	now, err := svc.Describe(ctx, admincall.LinkStatusRequest{Name: link})
	if err != nil {
		return err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	for _, o := range orphans {
		if slices.ContainsFunc(now.Orphans, func(x admincall.LinkOrphan) bool { return x.ID == o.ID }) {
			req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: o.ID})
		}
	}
	resp, err := req.RequestWith(ctx, svc.client.toCluster())
	if err != nil {
		return err
	}
	for _, o := range orphans {
		i := slices.IndexFunc(resp.Topics, func(x kmsg.DeleteTopicsResponseTopic) bool { return x.TopicID == o.ID })
		switch {
		case i < 0:
			err = errors.New("it was promoted or deleted meanwhile, or the source has its name again")
		case resp.Topics[i].ErrorCode != 0:
			err = explain(kerr.ErrorForCode(resp.Topics[i].ErrorCode), deref(resp.Topics[i].ErrorMessage))
		default:
			out.Topics = append(out.Topics, o.Name)
			continue
		}
		out.Skipped = append(out.Skipped, admincall.LinkSkipped{Topic: o.Name, Problem: err.Error()})
	}
	return nil
}
