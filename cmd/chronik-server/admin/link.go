package admin

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ErrNoLinks is returned for Apache Kafka and for older nodes, which do not support cluster links.
var ErrNoLinks = errors.New("this cluster does not support cluster links; run the command against the Chronik cluster " +
	"that holds the mirrors, with all its nodes upgraded")

// Transient reports whether a call about links may succeed if it is repeated.
func Transient(err error) bool {
	_, refused := errors.AsType[*extension.Error](err)
	_, final := errors.AsType[*kindError](err)
	return errors.Is(err, kerr.NotController) || errors.Is(err, kerr.RequestTimedOut) ||
		(err != nil && !refused && !final && !errors.Is(err, kerr.SaslAuthenticationFailed))
}

// ErrNoReverse refuses a switchover because the source does not know how to reach this cluster.
var ErrNoReverse error = kerr.ReplicaNotAvailable

// ChangeLink makes an admin call that changes a link. It waits longer than other requests, so that the cluster has the
// time to name a source that does not answer.
func ChangeLink[Req, Resp any](ctx context.Context, c *Client, call *extension.Call[Req, Resp], req Req) (resp Resp, err error) {
	slow, err := c.clone(kgo.RequestTimeoutOverhead(2 * RequestTimeout))
	if err != nil {
		return resp, err
	}
	defer slow.Close()
	return callLink(ctx, New(slow), call, req)
}

// callLink repeats a call while the metadata leader changes.
func callLink[Req, Resp any](ctx context.Context, c *Client, call *extension.Call[Req, Resp], req Req,
) (resp Resp, err error) {
	err = Retry(ctx, retryInterval, func() (bool, error) {
		resp, err = extension.Do(ctx, c.toCluster(), call, req)
		return Transient(err), err
	})
	switch refusal, _ := errors.AsType[*extension.Error](err); {
	case refusal == nil:
	case refusal.Unknown:
		err = fail(ErrNoLinks, "%v", ErrNoLinks)
	case errors.Is(err, kerr.InvalidRequest): // all source problems share this code, so show only the message
		err = fail(err, "%s", refusal.Message)
	case errors.Is(err, kerr.ResourceNotFound):
		err = fail(ErrNotFound, "%s", refusal.Message)
	}
	return resp, err
}

// List describes the links that a request selects.
func (svc *LinkService) List(ctx context.Context, req admincall.LinkStatusRequest) ([]admincall.LinkInfo, error) {
	resp, err := callLink(ctx, svc.client, admincall.LinkStatus, req)
	if err != nil {
		return nil, err
	}
	pattern, err := cluster.TopicPattern(req.Topics)
	if err != nil {
		return nil, err
	}
	for i := range resp.Links {
		l := &resp.Links[i]
		l.Servers, l.Topics = list(l.Servers), list(l.Topics)
		l.Skipped = slices.DeleteFunc(l.Skipped, func(s admincall.LinkSkipped) bool { return !pattern.MatchString(s.Topic) })
	}
	return list(resp.Links), nil
}

// Describe describes the link that a request names.
func (svc *LinkService) Describe(ctx context.Context, req admincall.LinkStatusRequest) (*admincall.LinkInfo, error) {
	links, err := svc.List(ctx, req)
	if err != nil {
		return nil, err
	}
	if len(links) != 1 || links[0].Name != req.Name {
		return nil, fail(ErrNotFound, "link %q does not exist", req.Name)
	}
	return &links[0], nil
}

// Names returns the sorted names of all links.
func (svc *LinkService) Names(ctx context.Context) (names []string, err error) {
	links, err := svc.List(ctx, admincall.LinkStatusRequest{})
	for _, l := range links {
		names = append(names, l.Name)
	}
	return names, err
}

// TopicMirror is the link and mirror state of a topic whose primary is another cluster.
type TopicMirror struct {
	Link  string              `json:"link"`
	State cluster.MirrorState `json:"state"`
}

// String returns the state and the link's name, or "" if m is nil.
func (m *TopicMirror) String() string {
	if m == nil {
		return ""
	}
	return fmt.Sprintf("%s (link %s)", m.State, m.Link)
}

// Mirrors returns the mirror topics that are not yet promoted: only the named topic, or all if topic is "". It makes one
// attempt, and returns an empty map if that fails.
func (svc *LinkService) Mirrors(ctx context.Context, topic string) map[string]*TopicMirror {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, 2*time.Second))
	defer cancel()
	out := map[string]*TopicMirror{}
	if svc.client.Access.DeniesOnCluster(ctx, acl.Describe) {
		return out
	}
	resp, _ := extension.Do(ctx, svc.client.toCluster(), admincall.LinkStatus,
		admincall.LinkStatusRequest{Topics: regexp.QuoteMeta(topic)})
	for _, l := range resp.Links {
		for _, t := range l.Topics {
			if t.State != cluster.Promoted {
				out[t.Name] = &TopicMirror{l.Name, t.State}
			}
		}
	}
	return out
}

// LinkProblems returns one line for each problem of a link that needs an operator's attention.
func LinkProblems(l *admincall.LinkInfo) []string {
	out := []string{}
	add := func(applies bool, format string, args ...any) {
		if applies {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	add(l.Problem != "", "%s", l.Problem)
	for _, x := range l.Syncs {
		add(x.Problem != "" && x.Problem != l.Problem, "%s: %s", x.Kind, x.Problem)
	}
	for _, item := range l.Checklist { // topic problems are added below
		add(item.Needs == checklist.Name && item.Kind() != checklist.Topic.Name, "%s", item.Text())
	}
	for _, t := range l.Topics {
		add(t.Drill, "%s was promoted for a drill, and no longer follows the source; %s", t.Name, remedy.AfterDrill(l.Name))
		add(t.Stranded > 0 && !t.Drill, "%s: the source has records that this topic lacks (offsets beyond the promotion: %d); %s",
			t.Name, t.Stranded, remedy.RescueStranded(l.Name, l.Chronik))
		add(t.Failure != "" && t.Failure != admincall.PromotionCanceled && t.Waiting == "",
			"%s: the last promotion fell back: %s", t.Name, t.Failure)
		add(t.FencePending, "%s: the old primary is not fenced yet; keep clients away from it", t.Name)
		add(t.DivergedFrom != "", "%s has records of %s that the new primary lacks; %s",
			t.Name, t.DivergedFrom, remedy.RescueDiverged(l.Name, t.Name))
		seenProblems := map[string]bool{"": true, l.Problem: true}
		for _, p := range t.Partitions {
			add(p.Stopped, "%s-%d is stopped: %s", t.Name, p.Partition, p.Problem)
			add(!p.Stopped && !seenProblems[p.Problem], "%s-%d: %s", t.Name, p.Partition, p.Problem)
			seenProblems[p.Problem] = true
		}
		add(!seenProblems[t.Problem], "%s: %s", t.Name, t.Problem)
	}
	for _, x := range l.Skipped {
		add(true, "%s is not mirrored: %s", x.Topic, x.Problem)
	}
	return out
}
