package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// watchInterval is the interval and the timeout of the metadata polls of a query without ToEnd.
const watchInterval = 2 * time.Second

// topicState is the result of one metadata poll.
type topicState struct {
	partitions kadm.PartitionDetails
	err        error
}

// watchTopic reports a topic's state until ctx ends. The consumer cannot report outages, because it retries silently.
func (svc *RecordService) watchTopic(ctx context.Context, name string, interval time.Duration) <-chan topicState {
	states := make(chan topicState)
	go func() {
		_ = Retry(ctx, interval, func() (bool, error) {
			poll, cancel := context.WithTimeout(ctx, interval)
			defer cancel()
			t, err := svc.client.topic(poll, name)
			select {
			case states <- topicState{t.Partitions, err}:
			case <-ctx.Done():
			}
			return true, nil
		})
	}()
	return states
}

// problem says why some of the given partitions, or of all, cannot be read.
func (s topicState) problem(only []int32) string {
	switch {
	case errors.Is(s.err, ErrNotFound):
		return s.err.Error()
	case s.err != nil:
		return "cannot reach the cluster"
	case len(only) == 0:
		only = s.partitions.Numbers()
	}
	offline := 0
	for _, p := range only {
		if s.partitions[p].Leader < 0 {
			offline++
		}
	}
	if offline > 0 {
		return fmt.Sprintf("no leader for %d of %d partitions", offline, len(only))
	}
	return ""
}

// outage reports each problem once, if two consecutive polls find it: an election is not worth a notice.
type outage struct{ last, reported string }

func (o *outage) notice(problem string) string {
	confirmed := problem == o.last || problem == ""
	o.last = problem
	if !confirmed || problem == o.reported {
		return ""
	}
	o.reported = problem
	if problem == "" {
		return "the topic is available again"
	}
	return problem + "; retrying"
}
