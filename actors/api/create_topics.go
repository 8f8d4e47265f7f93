package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// createTopics answers CreateTopics 2-7.
func createTopics(c *Call) {
	req := c.Request.(*kmsg.CreateTopicsRequest)
	resp := kmsg.NewPtrCreateTopicsResponse()
	count := map[string]int{}
	for i := range req.Topics {
		count[req.Topics[i].Topic]++
	}
	var want message.CreateTopics
	place := map[string]int{} // index of each topic in the response
	configs := map[string]map[string]string{}
	for i := range req.Topics {
		t := &req.Topics[i]
		if _, again := place[t.Topic]; again {
			continue
		}
		place[t.Topic] = len(resp.Topics)
		x := kmsg.NewCreateTopicsResponseTopic()
		x.Topic, x.NumPartitions, x.ReplicationFactor = t.Topic, -1, -1
		cmd, code, text := newTopic(t)
		if count[t.Topic] > 1 {
			code, text = kerror.InvalidRequest, "Duplicate topic name."
		}
		if code != kerror.None {
			refuseTopic(&x, code, text)
		} else {
			cmd.Creator = c.Client.user
			want.Topics = append(want.Topics, cmd)
			configs[cmd.Name] = cmd.Configs
		}
		resp.Topics = append(resp.Topics, x)
	}
	if len(want.Topics) == 0 {
		c.Reply(resp)
		return
	}
	var got message.TopicResults
	c.command(message.CmdCreateTopics, want, req.ValidateOnly, millis(req.TimeoutMillis), &got, func(code kerror.Code, text string) {
		if code != kerror.None {
			for _, t := range want.Topics {
				refuseTopic(&resp.Topics[place[t.Name]], code, text)
			}
		}
		var made []string
		for i := range got.Topics {
			// The reply may have another name: JSON replaces bytes that are not UTF-8.
			r, name := &got.Topics[i], want.Topics[i].Name
			x := &resp.Topics[place[name]]
			if r.Code != kerror.None {
				refuseTopic(x, r.Code, r.Message)
				continue
			}
			x.NumPartitions, x.ReplicationFactor = r.Partitions, r.ReplicationFactor
			x.TopicID = r.ID
			x.Configs = createdConfigs(configs[name], c.Config())
			if !req.ValidateOnly {
				made = append(made, name)
			}
		}
		c.whenLed(made, c.Monotonic()+firstElection, func() { c.Reply(resp) })
	})
}

// firstElection is how long the response to CreateTopics and CreatePartitions waits for the new
// partitions to have leaders. In Apache Kafka they have leaders from the start, and librdkafka waits a
// second before it asks again about a partition without one.
const firstElection = time.Second

// whenLed calls then once the topics exist and this node knows a leader for each partition, or at the
// deadline.
func (c *Call) whenLed(topics []string, deadline time.Duration, then func()) {
	im := c.Image()
	topics = slices.DeleteFunc(topics, func(name string) bool {
		t := im.Topics[name]
		return t != nil && !slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool { return c.View().Leader(p.Group).Leader == kafka.NoNode })
	})
	if len(topics) == 0 || c.Monotonic() >= deadline {
		then()
		return
	}
	c.After(lookAgain, func() { c.whenLed(topics, deadline, then) })
}

func refuseTopic(x *kmsg.CreateTopicsResponseTopic, code kerror.Code, text string) {
	if text == "" {
		text = code.Text()
	}
	x.ErrorCode, x.ErrorMessage, x.Configs = int16(code), &text, []kmsg.CreateTopicsResponseTopicConfig{}
}

// newTopic converts a topic of the request to a command, and refuses what is wrong whatever the metadata
// says.
func newTopic(t *kmsg.CreateTopicsRequestTopic) (cmd message.CreateTopic, code kerror.Code, text string) {
	cmd = message.CreateTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor, Configs: map[string]string{}, Internal: cluster.InternalName(t.Topic)}
	for _, cfg := range t.Configs {
		if cfg.Value == nil {
			return cmd, kerror.InvalidConfig, "Null value not supported for topic configs: " + cfg.Name
		}
		cmd.Configs[cfg.Name] = *cfg.Value
	}
	if len(t.ReplicaAssignment) == 0 {
		return cmd, kerror.None, ""
	}
	if t.ReplicationFactor != -1 {
		return cmd, kerror.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1."
	}
	if t.NumPartitions != -1 {
		return cmd, kerror.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1."
	}
	cmd.Assignments = map[int32][]int32{}
	for _, a := range t.ReplicaAssignment {
		if _, twice := cmd.Assignments[a.Partition]; twice {
			return cmd, kerror.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition " + itoa(int64(a.Partition))
		}
		cmd.Assignments[a.Partition] = slices.Clone(a.Replicas)
	}
	return cmd, kerror.None, ""
}

// createdConfigs returns the configs that the response to CreateTopics 5+ reports for a new topic
// (KIP-525).
func createdConfigs(overrides map[string]string, b *config.Broker) []kmsg.CreateTopicsResponseTopicConfig {
	out := []kmsg.CreateTopicsResponseTopicConfig{}
	for _, d := range config.DescribeNewTopic(overrides, b) {
		x := kmsg.NewCreateTopicsResponseTopicConfig()
		x.Name, x.Value, x.ReadOnly, x.Source, x.IsSensitive = d.Name, d.Value, d.ReadOnly, int8(d.Source), d.Sensitive
		out = append(out, x)
	}
	return out
}
