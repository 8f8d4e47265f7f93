package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/history"
)

// changesOfAName is the number of creations and deletions after which another topic name is used. More of
// them would take the checker too long, since it tries their possible orders.
const changesOfAName = 40

// ComeAndGo creates and deletes a topic, each twice in a row. The second attempt must fail, unless the first
// was lost. Metadata responses are not recorded: as in Apache Kafka, each broker lists what it has applied,
// which may be less than others have.
func (l *Load) ComeAndGo(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	stop := l.Cancel
	l.Cancel = func() { stop(); cancel() }
	cl := Client(t, l.Addrs, kgo.RequestRetries(0)) // a retry would be another operation
	l.Background(func(process int) {
		defer cl.Close()
		names, n := 0, 0
		l.everySome(ctx, func(ctx context.Context) {
			op := history.Op{Process: process, F: history.Create, Keys: []string{fmt.Sprintf("%s-comes-%d", l.Topic, names)}}
			if n%4 >= 2 {
				op.F = history.Delete
			}
			op.Began = l.History.Now()
			op.Type, op.What = changeTopic(ctx, kadm.NewClient(cl), op.F, op.Keys[0])
			l.History.Add(op)
			// A request that is still under way could interfere with the following ones.
			if n++; op.Type == history.Info || n == changesOfAName {
				names, n = names+1, 0
			}
		})
	})
}

// changeTopic creates or deletes a topic. It returns the outcome and the error's text.
func changeTopic(ctx context.Context, adm *kadm.Client, what, name string) (outcome, why string) {
	var err error
	if what == history.Create {
		_, err = adm.CreateTopic(ctx, 1, 3, nil, name)
	} else {
		_, err = adm.DeleteTopic(ctx, name)
	}
	switch {
	case err == nil:
		return history.OK, ""
	case errors.Is(err, kerr.TopicAlreadyExists), errors.Is(err, kerr.UnknownTopicOrPartition):
		return history.Fail, err.Error()
	}
	return history.Info, err.Error()
}
