//go:build e2e

package admin

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// oldCluster is a cluster that cannot preview a deletion. It has one topic, t.
type oldCluster struct {
	chronik bool
	// hours has each node's log.retention.hours, and inherited the retention.ms of the topic. "" cannot be read.
	hours     []string
	inherited string
	delayed   bool
}

func (o oldCluster) node() fakeNode {
	return fakeNode{describe: o.describe, amend: func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			if o.chronik {
				r.UnknownTags.Set(extension.Release.Tag, []byte("0.4.0"))
			}
		case *kmsg.MetadataResponse:
			for id := 2; id <= len(o.hours); id++ {
				r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id), Host: "fake", Port: int32(id)})
			}
		}
	}}
}

func (o oldCluster) describe(r kmsg.DescribeConfigsRequestResource) (out kmsg.DescribeConfigsResponseResource) {
	x := kmsg.DescribeConfigsResponseResourceConfig{Name: "retention.ms", Value: &o.inherited, Source: kmsg.ConfigSourceStaticBrokerConfig}
	if id, err := strconv.Atoi(r.ResourceName); err == nil {
		x.Name, x.Value = "log.retention.hours", &o.hours[id-1]
	}
	switch {
	case r.ResourceName == "missing":
		out.ErrorCode = kerr.UnknownTopicOrPartition.Code
	case *x.Value == "":
		out.ErrorCode = kerr.UnknownServerError.Code
	default:
		out.Configs = append(out.Configs, x)
	}
	if o.delayed && r.ResourceType == kmsg.ConfigResourceTypeTopic {
		out.Configs = append(out.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: "delivery.delay.ms", Value: new("5"),
			Source: kmsg.ConfigSourceDynamicTopicConfig})
	}
	return out
}

func TestUnknownIsNeverHarmless(t *testing.T) {
	const day, harmless = "86400000", ""
	onTopic := func(topic, name, value string) Changes {
		return Changes{Topics: map[string]ConfigChange{topic: {Set: map[string]string{name: value}}}}
	}
	week := Changes{Nodes: map[int32]ConfigChange{AllNodes: {Set: map[string]string{"log.retention.ms": "7d"}}}}
	reset := Changes{Topics: map[string]ConfigChange{"t": {Delete: []string{"retention.ms"}}}}
	for name, x := range map[string]struct {
		cluster oldCluster
		changes Changes
		want    string
	}{
		"a longer default in Kafka":   {oldCluster{false, []string{"24", "24"}, day, false}, week, harmless},
		"a longer default in Chronik": {oldCluster{true, []string{"24", "24"}, day, false}, week, "are not counted"},
		"nodes that differ":           {oldCluster{true, []string{"24", "-1"}, "", false}, week, "(unlimited -> 7d)|topic t: an unknown number"},
		"an inherited default":        {oldCluster{true, []string{"24", "24"}, "-1", false}, week, "(unlimited -> 7d)|topic t: an unknown number"},
		"an unreadable node":          {oldCluster{false, []string{"24", ""}, day, false}, week, "(unknown -> 7d)"},
		"no readable node":            {oldCluster{false, []string{""}, day, false}, week, "(unknown -> 7d)"},
		"a longer retention":          {oldCluster{true, []string{"24"}, day, false}, onTopic("t", "retention.ms", "2d"), harmless},
		"a shorter retention":         {oldCluster{true, []string{"24"}, day, false}, onTopic("t", "retention.ms", "1h"), "(1d -> 1h)"},
		"a reset to a node's default": {oldCluster{false, []string{"24", "1"}, day, false}, reset, "(1d -> 1h)"},
		"a missing topic":             {oldCluster{true, []string{"24"}, day, false}, onTopic("missing", "retention.ms", "1h"), harmless},
		"an unreadable topic": {oldCluster{true, []string{"24"}, "", false}, onTopic("t", "remote.storage.enable", "false"),
			"(unknown -> false)|topic t: an unknown number"},
	} {
		x.cluster.node().run(t, time.Minute, func(ctx context.Context, c *Client) {
			d, err := c.Retention.PreviewDeletion(ctx, x.changes)
			if err != nil {
				t.Errorf("%s: %v", name, err)
				return
			}
			if got := strings.Join(d.Lines(), "|"); d.Harmless() != (x.want == harmless) || !strings.Contains(got, x.want) {
				t.Errorf("%s: got %q, want %q", name, got, x.want)
			}
		})
	}
}

func TestDefaultsIgnoreWhatFollowsFromADelay(t *testing.T) {
	for delayed, want := range map[bool]string{false: "259200000", true: "86400000"} {
		oldCluster{true, []string{"24"}, "259200000", delayed}.node().run(t, time.Minute, func(ctx context.Context, c *Client) {
			if d, err := c.Configs.Defaults(ctx); err != nil || d.Values["retention.ms"] != want {
				t.Errorf("delayed %v: got %q, %v; want %q", delayed, d.Values["retention.ms"], err, want)
			}
		})
	}
}

func TestCannotAskIsNotKafka(t *testing.T) {
	for _, want := range []bool{true, false} {
		oldCluster{chronik: want}.node().run(t, time.Minute, func(ctx context.Context, c *Client) {
			if got, err := c.Cluster.RunsChronik(ctx); got != want || err != nil {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.MetadataResponse); ok {
			r.Brokers = nil
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		if _, err := c.Cluster.RunsChronik(ctx); err == nil {
			t.Error("no node was asked, and there is no error")
		}
	})
}
