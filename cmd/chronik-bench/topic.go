package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func dial(o options, opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(o.credentials.KafkaOptions(10*time.Second), opts...)
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(strings.Split(o.bootstrap, ",")...), kgo.ClientID("chronik-bench"), kgo.MetadataMinAge(100 * time.Millisecond)}, opts...)...)
}

// admin calls f with an admin client and a timeout of 30 seconds.
func admin(o options, f func(ctx context.Context, a *kadm.Client) error) error {
	cl, err := dial(o)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := f(ctx, kadm.NewClient(cl)); errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("--bootstrap %s: no response within 30 s", o.bootstrap)
	} else {
		return err
	}
}

// prepare creates the topic, if --partitions is given.
func prepare(o options) error {
	if o.partitions == 0 {
		return nil
	}
	return admin(o, func(ctx context.Context, a *kadm.Client) error {
		_, err := a.CreateTopic(ctx, int32(o.partitions), int16(o.rf), nil, o.topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
}

func remove(o options) error {
	return admin(o, func(ctx context.Context, a *kadm.Client) error {
		r, err := a.DeleteTopics(ctx, o.topic)
		if err == nil {
			err = r.Error()
		}
		return err
	})
}

// target is one partition and its leader.
type target struct {
	partition, node int32
	addr            string
}

// leaders waits until every partition of the topic has a leader.
func leaders(o options) (ts []target, err error) {
	err = admin(o, func(ctx context.Context, a *kadm.Client) error {
		for {
			if ts, err = leadersNow(ctx, a, o.topic); err == nil || errors.Is(err, kerr.UnknownTopicOrPartition) && o.partitions == 0 {
				break
			}
			select {
			case <-ctx.Done():
				return err
			case <-time.After(100 * time.Millisecond):
			}
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("--topic %s: does not exist at %s; use --partitions N to create it", o.topic, o.bootstrap)
		}
		return err
	})
	return ts, err
}

// leadersNow returns all partitions with their leaders. If one has no leader, it also returns an error.
func leadersNow(ctx context.Context, a *kadm.Client, topic string) ([]target, error) {
	m, err := a.Metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	if err := m.Topics[topic].Err; err != nil {
		return nil, err
	}
	addr := map[int32]string{}
	for _, b := range m.Brokers {
		addr[b.NodeID] = net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
	}
	var ts []target
	for _, p := range m.Topics[topic].Partitions.Sorted() {
		if p.Leader < 0 {
			err = fmt.Errorf("partition %d of %s has no leader", p.Partition, topic)
		}
		ts = append(ts, target{p.Partition, p.Leader, addr[p.Leader]})
	}
	return ts, err
}

// routes has the current leaders for all connections of a producer.
type routes struct {
	cl      *kgo.Client // one for the whole run, since the bootstrap brokers may end
	topic   string
	view    atomic.Pointer[view]
	looking atomic.Bool
}

// view is the result of one metadata request. A partition without a leader has no address.
type view struct {
	number  int
	leaders map[int32]string
}

func newRoutes(o options, ts []target) (*routes, error) {
	cl, err := dial(o, kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }))
	if err != nil {
		return nil, err
	}
	r := &routes{cl: cl, topic: o.topic}
	r.show(ts)
	return r, nil
}

func (r *routes) show(ts []target) {
	v := &view{leaders: map[int32]string{}}
	if before := r.view.Load(); before != nil {
		v.number = before.number + 1
	}
	for _, t := range ts {
		v.leaders[t.partition] = t.addr
	}
	r.view.Store(v)
}

// look looks up the leaders in the background, unless that is under way.
func (r *routes) look() {
	if !r.looking.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer r.looking.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		if ts, _ := leadersNow(ctx, kadm.NewClient(r.cl), r.topic); len(ts) > 0 { // even if some partitions have no leader
			r.show(ts)
		}
	}()
}
