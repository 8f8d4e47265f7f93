package httpserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"chronik/actors/autopilot/availability"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

const (
	// Anyone may probe, so checks run one at a time, with a pause between them. In a large cluster, the pause is
	// stopPauseFactor times the duration of the last partition scan.
	stopPauseFactor = 10
	stopCheckPause  = 250 * time.Millisecond
	stopQueueTime   = 5 * time.Second
	maxStopWait     = time.Hour
)

// stopProbe serves /can-stop.
type stopProbe struct {
	server *Server
	busy   chan struct{}
	scan   time.Duration // of the last check; guarded by busy
}

func stopRoutes(n *Server) Routes {
	p := &stopProbe{server: n, busy: make(chan struct{}, 1)}
	return Routes{"GET /can-stop": p.serve}
}

// parseStopQuery refuses unknown parameters: a typo must not get the verdict for other nodes.
func parseStopQuery(raw string) (nodes []kafka.NodeID, wait time.Duration, err error) {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return nil, 0, err
	}
	for name, values := range query {
		switch text := strings.Join(values, ","); name {
		case "nodes":
			for field := range strings.SplitSeq(text, ",") {
				id, err := strconv.ParseUint(field, 10, 31)
				if err != nil {
					return nil, 0, errors.New("invalid nodes; use ids with commas, such as nodes=1,4")
				}
				nodes = append(nodes, kafka.NodeID(id))
			}
		case "wait":
			wait, err = time.ParseDuration(text)
			if err != nil || wait < 0 || wait > maxStopWait {
				return nil, 0, errors.New("invalid wait; use a duration of up to 1h, such as wait=30s")
			}
		default:
			return nil, 0, errors.New("unknown parameter; available: nodes, wait")
		}
	}
	return nodes, wait, nil
}

func (p *stopProbe) serve(w http.ResponseWriter, r *http.Request) {
	nodes, wait, err := parseStopQuery(r.URL.RawQuery)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	end := time.Now().Add(wait)
	_ = http.NewResponseController(w).SetWriteDeadline(end.Add(p.server.server.WriteTimeout))
	for {
		verdict, err := p.inTurn(r.Context(), nodes)
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadRequest)
		case verdict.CanStop:
			_, _ = fmt.Fprintln(w, verdict.Summary)
		case verdict.Never > 0 && verdict.Never == verdict.Blocking:
			// Fail early only once no group is left that waiting can help: the caller may be a hook that stops the node
			// whatever the answer.
			http.Error(w, verdict.Summary, http.StatusServiceUnavailable)
		case time.Now().Before(end) && r.Context().Err() == nil:
			continue
		default:
			http.Error(w, verdict.Summary, http.StatusServiceUnavailable)
		}
		return
	}
}

func (p *stopProbe) inTurn(ctx context.Context, nodes []kafka.NodeID) (*availability.Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, stopQueueTime)
	defer cancel()
	select {
	case p.busy <- struct{}{}:
		defer p.release()
		return p.check(nodes)
	case <-ctx.Done():
		return &availability.Verdict{Summary: "unknown: too many checks at a time; try again"}, nil
	}
}

func (p *stopProbe) release() {
	pause := max(stopCheckPause, stopPauseFactor*p.scan)
	p.scan = 0
	time.AfterFunc(pause, func() { <-p.busy })
}

func (p *stopProbe) check(nodes []kafka.NodeID) (*availability.Verdict, error) {
	h := p.server.started.Load()
	if h == nil || h.Node.Metadata() == nil {
		return availability.Unknown(), nil
	}
	if len(nodes) == 0 {
		if p.server.ready().Removed {
			return &availability.Verdict{CanStop: true, Summary: "yes: this node is no longer a cluster member"}, nil
		}
		nodes = []kafka.NodeID{h.NodeID}
	}
	check := &availability.Check{View: h.Node.View, Committed: h.Node.View.Image().Index}
	if !h.Node.AwaitCommand(message.CmdBarrier, nil, availability.LeaderTimeout).Caught() {
		return availability.Unknown(), nil
	}
	quorum := h.Node.AwaitCommand(message.CmdDescribeQuorum, nil, availability.LeaderTimeout)
	if json.Unmarshal(quorum.Body, &check.Quorum) != nil {
		return availability.Unknown(), nil
	}
	check.Config = h.Node.Config()
	began := time.Now()
	verdict, err := check.CanStop(nodes)
	p.scan = time.Since(began)
	return verdict, err
}
