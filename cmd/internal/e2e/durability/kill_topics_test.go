//go:build e2e

package durability

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/internal/e2e"
)

// topicChanges creates, changes and deletes topics, one after the other, while nodes are killed, and remembers what was answered: of each
// topic the numbers of partitions (0: it is not there) and the retention that it may have. An answer leaves one, an error all that it
// had and the new one.
type topicChanges struct {
	adm     *kadm.Client
	rng     *rand.Rand
	known   map[string]*possible
	next    int
	busy    chan struct{}
	changed int // how many were answered
}

type possible struct{ partitions, retention []int }

func startTopicChanges(t testing.TB, addrs []string, rng *rand.Rand) *topicChanges {
	cl := e2e.Client(t, addrs)
	t.Cleanup(cl.Close)
	return &topicChanges{adm: kadm.NewClient(cl), rng: rng, known: map[string]*possible{}, busy: make(chan struct{}, 1)}
}

// begin sends the next change, unless the last one is not answered yet.
func (c *topicChanges) begin() {
	select {
	case c.busy <- struct{}{}:
		go func() {
			c.change()
			<-c.busy
		}()
	default:
	}
}

func (c *topicChanges) change() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var sure []string
	for name, p := range c.known {
		if len(p.partitions) == 1 && p.partitions[0] > 0 {
			sure = append(sure, name)
		}
	}
	if len(sure) < 5 {
		c.create(ctx)
		return
	}
	slices.Sort(sure)
	name := sure[c.rng.IntN(len(sure))]
	p := c.known[name]
	switch c.rng.IntN(3) {
	case 0:
		r, err := c.adm.DeleteTopics(ctx, name)
		c.took(&p.partitions, 0, errors.Join(err, r[name].Err))
	case 1:
		n := p.partitions[0] + 1
		r, err := c.adm.UpdatePartitions(ctx, n, name)
		c.took(&p.partitions, n, errors.Join(err, r[name].Err))
	default:
		ms := 1_000_000 + c.rng.IntN(1_000_000)
		r, err := c.adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr(fmt.Sprint(ms))}}, name)
		if err == nil {
			err = r[0].Err
		}
		c.took(&p.retention, ms, err)
	}
}

func (c *topicChanges) create(ctx context.Context) {
	c.next++
	name, n, ms := fmt.Sprintf("changed-%d", c.next), 1+c.rng.IntN(3), 1_000_000+c.rng.IntN(1_000_000)
	p := &possible{[]int{0}, []int{ms}}
	c.known[name] = p
	r, err := c.adm.CreateTopics(ctx, int32(n), 3, map[string]*string{"retention.ms": kadm.StringPtr(fmt.Sprint(ms))}, name)
	c.took(&p.partitions, n, errors.Join(err, r[name].Err))
}

func (c *topicChanges) took(what *[]int, now int, err error) {
	if err != nil {
		*what = append(*what, now)
		return
	}
	*what = []int{now}
	c.changed++
}

// verify compares all that was answered with what is there.
func (c *topicChanges) verify(t testing.TB, least int) {
	t.Helper()
	c.busy <- struct{}{} // the last one has ended
	t.Logf("%d topics were created, %d changes of topics answered", c.next, c.changed)
	if c.changed < least {
		t.Errorf("fewer than %d changes were answered", least)
	}
	e2e.Eventually(t, 20*time.Second, "the topics that were answered for", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		there, err := c.adm.ListTopics(ctx)
		if err != nil {
			return err
		}
		var left []string
		for name, p := range c.known {
			n := len(there[name].Partitions)
			if !slices.Contains(p.partitions, n) {
				return fmt.Errorf("%s has %d partitions, it should have %v", name, n, p.partitions)
			}
			if n > 0 {
				left = append(left, name)
			}
		}
		configs, err := c.adm.DescribeTopicConfigs(ctx, left...)
		if err != nil {
			return err
		}
		for _, r := range configs {
			for _, x := range r.Configs {
				if x.Key == "retention.ms" && !slices.ContainsFunc(c.known[r.Name].retention, func(ms int) bool { return fmt.Sprint(ms) == x.MaybeValue() }) {
					return fmt.Errorf("%s has a retention of %s ms, it should have %v", r.Name, x.MaybeValue(), c.known[r.Name].retention)
				}
			}
		}
		return nil
	})
}
