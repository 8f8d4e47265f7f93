package e2e

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func ShareOffsets(cl *kgo.Client, group string) (all []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, err error) {
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	g := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	g.GroupID = group
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); err != nil {
		return nil, err
	}
	for _, x := range resp.Groups[0].Topics {
		for _, p := range x.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			all = append(all, p)
		}
	}
	return all, nil
}

func FromEarliestWith(t testing.TB, cl *kgo.Client, group string) {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	text := "earliest"
	c.Name, c.Value = "share.auto.offset.reset", &text
	r.Configs = append(r.Configs, c)
	req.Resources = append(req.Resources, r)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Sharer is an in-process share consumer that counts the deliveries of each offset.
type Sharer struct {
	mu   sync.Mutex
	Seen map[int64]int
	Stop func()
}

func StartSharer(t testing.TB, addrs []string, topic, group string) *Sharer {
	s := &Sharer{Seen: map[int64]int{}}
	cl := Client(t, addrs, kgo.ConsumeTopics(topic), kgo.ShareGroup(group))
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Add(1)
	go func() {
		defer done.Done()
		for ctx.Err() == nil {
			cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				s.mu.Lock()
				s.Seen[r.Offset]++
				s.mu.Unlock()
			})
		}
	}()
	s.Stop = func() {
		cancel()
		done.Wait()
		cl.Close()
	}
	return s
}

func (s *Sharer) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.Seen)
}
