package metadata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// decision is the outcome of a command: the records to propose (none if nothing changes) and the reply.
type decision struct {
	records []record
	code    kerror.Code
	text    string
	body    any
}

func refuse(c kerror.Code, text string) decision { return decision{code: c, text: text} }

// decider decides one command, based on the tip.
type decider struct {
	im     *cluster.Image // a draft of the tip; every decided record is applied to it at once
	newID  func() kafka.TopicID
	online func(kafka.NodeID) bool // whether the leader's link to that node is up
	broker *config.Broker
	out    []record
	flat   map[string]string // topic names by flat(name); filled on first use, since a command may create thousands

	capacity capacity
	disk     func(kafka.NodeID) placement.Disk // nil: unknown
	placer   *placer                           // see placing
	checker  *ruleChecker                      // see rules
	term     wal.Term
	now      kafka.Timestamp // not behind the cluster's time
}

func (d *decider) add(r record) {
	d.out = append(d.out, r)
	apply(d.im, &r)
}

// decide dispatches a command to its method.
func (d *decider) decide(kind message.CommandKind, body json.RawMessage) decision {
	var err error
	var out decision
	suspended := d.suspendedBefore(kind)
	switch kind {
	case message.CmdCreateTopics:
		out, err = decoded(body, d.createTopics)
	case message.CmdDeleteTopics:
		out, err = decoded(body, d.deleteTopics)
	case message.CmdUndeleteTopic:
		out, err = decoded(body, d.undeleteTopic)
	case message.CmdPurgeTopics:
		out, err = decoded(body, d.purgeTopics)
	case message.CmdResumeExpiry:
		out, err = decoded(body, d.resumeExpiry)
	case message.CmdCreatePartitions:
		out, err = decoded(body, d.createPartitions)
	case message.CmdAlterConfigs:
		out, err = decoded(body, d.alterConfigs)
	case message.CmdAllocateProducer:
		out, err = decoded(body, d.allocateProducers)
	case message.CmdRegister, message.CmdUnregister, message.CmdSetVoter, message.CmdUpdateNode, message.CmdSetNodeState:
		out, err = d.decideNodes(kind, body)
	case message.CmdAutopilot:
		out, err = d.autopilotStep(body)
	case message.CmdPin:
		out, err = d.pin(body)
	case message.CmdReassign, message.CmdReached:
		out, err = d.decideAssignments(kind, body)
	case message.CmdUpdateFeatures:
		out, err = decoded(body, d.updateFeatures)
	case message.CmdAlterACLs, message.CmdAlterQuotas, message.CmdAlterToken:
		out, err = d.decideAccess(kind, body)
	case message.CmdEnableSecurity, message.CmdClosePlaintext, message.CmdReplaceCA:
		out, err = d.decideSecurity(kind, body)
	case message.CmdSetObjectStore:
		out, err = d.setObjectStore(body)
	case message.CmdFence:
		out, err = d.changeFence(body)
	case message.CmdCommitTables, message.CmdAttachTable, message.CmdDropTable, message.CmdRecordEntries, message.CmdPublishTables:
		out, err = d.decideTables(kind, body)
	case message.CmdAlterMembers:
		out, err = d.alterMembers(body)
	case message.CmdAlterUsers:
		out, err = d.decideUsers(body)
	case message.CmdAlterSessions:
		out, err = d.alterSessions(body)
	case message.CmdRecordFile:
		out, err = d.recordFile(body)
	case message.CmdRecordReset:
		out, err = d.recordReset(body)
	case message.CmdUpdateExpired:
		out, err = d.updateExpired(body)
	case message.CmdAlterLink:
		out, err = d.alterLink(body)
	case message.CmdRestored:
		out, err = d.restored(body)
	case message.CmdResolveStrays:
		out, err = d.resolveStrays(body)
	case message.CmdRevive:
		out, err = decoded(body, d.revive)
	default:
		return refuse(kerror.InvalidRequest, fmt.Sprintf("unknown metadata command %q", kind))
	}
	if err != nil {
		return refuse(kerror.InvalidRequest, fmt.Sprintf("metadata command %s: %v", kind, err))
	}
	if out.code == kerror.None && len(d.out) > 0 {
		d.resumeShortened(suspended)
		d.evict()
		out.records = d.out
	}
	return out
}

// decoded decodes a command and decides it.
func decoded[C any](body json.RawMessage, decide func(*C) decision) (decision, error) {
	c := new(C)
	if err := json.Unmarshal(body, c); err != nil {
		return decision{}, err
	}
	return decide(c), nil
}

// decideAssignments is decide for the commands about reassignments.
func (d *decider) decideAssignments(kind message.CommandKind, body json.RawMessage) (out decision, err error) {
	switch kind {
	case message.CmdReassign:
		out, err = decoded(body, d.reassign)
	case message.CmdReached:
		out, err = decoded(body, d.reached)
	}
	return out, err
}

// decideNodes is decide for the commands about members.
func (d *decider) decideNodes(kind message.CommandKind, body json.RawMessage) (out decision, err error) {
	switch kind {
	case message.CmdRegister:
		out, err = decoded(body, d.register)
	case message.CmdUnregister:
		out, err = decoded(body, d.unregister)
	case message.CmdUpdateNode:
		out, err = decoded(body, d.updateNode)
	case message.CmdSetNodeState:
		out, err = d.setNodeState(body)
	case message.CmdSetVoter:
		out, err = decoded(body, d.setVoter)
	}
	return out, err
}

func (d *decider) createTopics(c *message.CreateTopics) decision {
	res, first := message.TopicResults{}, d.im.NextGroup
	for i := range c.Topics {
		res.Topics = append(res.Topics, d.createTopic(&c.Topics[i]))
		if d.im.NextGroup-first > maxPartitions {
			return refuse(kerror.PolicyViolation, excessive)
		}
	}
	return decision{body: res}
}

func (d *decider) createTopic(t *message.CreateTopic) message.TopicResult {
	fail := func(c kerror.Code, format string, args ...any) message.TopicResult {
		return message.TopicResult{Name: t.Name, Code: c, Message: fmt.Sprintf(format, args...), Partitions: -1, ReplicationFactor: -1}
	}
	if code, why := d.checkNewName(t.Name, t.Internal); code != kerror.None {
		return fail(code, "%s", why)
	}
	if err := config.ValidateTopic(t.Configs, d.broker); err != nil {
		return fail(kerror.InvalidConfig, "%s", err)
	}
	if err := requireLevels(d.im, config.Needs(resourceTopic, t.Configs)); err != nil {
		return fail(kerror.UnsupportedVersion, "%s", err)
	}
	if err := cmp.Or(config.ValidateTiering(nil, t.Configs, d.broker), d.checkTable(nil, t.Configs),
		d.im.CheckTableName(t.Name, t.Configs, t.Table), checkInternal(t.Internal, t.Configs),
		d.checkStoreReplication(nil, t.Configs)); err != nil {
		return fail(kerror.InvalidConfig, "%s", err)
	}
	if len(t.Assignments) > 0 {
		ps, code, why := d.assigned(t.Assignments, 0, -1)
		if code != kerror.None {
			return fail(code, "%s", why)
		}
		return d.newTopic(t, ps)
	}
	count, rf := t.Partitions, t.ReplicationFactor
	if count == -1 {
		count = d.broker.NumPartitions
	}
	if rf == -1 {
		rf = d.defaultReplication(d.broker.DefaultReplicationFactor)
	}
	if count <= 0 {
		return fail(kerror.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if count > maxPartitions {
		return fail(kerror.InvalidPartitions, "Number of partitions %d is above the limit of %d.", count, maxPartitions)
	}
	if rf <= 0 {
		return fail(kerror.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	}
	if int(rf) > d.im.Brokers() {
		return fail(kerror.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d broker(s) are registered.", rf, rf, d.im.Brokers())
	}
	if why := tooFewNodes(d.im, int(rf)); why != "" && !t.Internal { // groups and transactions cannot wait
		return fail(kerror.InvalidReplicationFactor, "%s", why)
	}
	return d.newTopic(t, d.placing().place(nil, t.Configs, int(count), int(rf)))
}

// maxPartitions is the limit for one topic, and for the partitions that one command creates, so that a
// single request cannot exhaust a node.
const maxPartitions = config.MaxPartitions

// excessive is Apache Kafka's message for a request above that limit.
const excessive = "Excessively large number of partitions per request."

// defaultReplication returns the configured factor, or else min(3, number of nodes).
func (d *decider) defaultReplication(configured int16) int16 {
	if configured > 0 {
		return configured
	}
	return int16(min(3, max(1, countNodes(d.im, staysBroker))))
}

func (d *decider) newTopic(t *message.CreateTopic, ps []*cluster.Partition) message.TopicResult {
	if t.Internal || !d.im.AtLeast(cluster.Level4) {
		t.Creator = ""
	}
	err := d.capacity.admitPartitions(d.im, t.Creator, ps, t.Internal)
	if err == nil && !t.Internal {
		err = d.capacity.admitConfigs(d.im, t.Creator, t.Name, nil, t.Configs)
	}
	if err == nil {
		err = d.admitRestoredTable(t)
	}
	if err == nil && !t.Internal {
		err = d.admitNewTopic(t, ps)
	}
	if err != nil {
		return message.TopicResult{Name: t.Name, Code: kerror.PolicyViolation, Message: err.Error(),
			Partitions: -1, ReplicationFactor: -1}
	}
	for _, p := range ps {
		p.Seed = t.Seed
	}
	r := topicRecord{Name: t.Name, ID: d.newID(), Internal: t.Internal, Partitions: ps, Configs: t.Configs,
		Creator: t.Creator, Mirror: t.Mirror}
	if t.Mirror != nil && t.Mirror.SourceID != (kafka.TopicID{}) {
		r.ID, r.StorageID = t.Mirror.SourceID, r.ID
	}
	d.add(record{Topic: &r})
	d.restoreTable(t, r.ID)
	d.flatten(t.Name)
	return message.TopicResult{Name: t.Name, ID: r.ID, Partitions: int32(len(ps)), ReplicationFactor: int16(len(ps[0].Replicas))}
}

// assigned makes partitions from an explicit assignment. Its keys must be first, first+1 and so on, and
// each partition must have rf replicas, or with rf -1 as many as the first one.
func (d *decider) assigned(a map[int32][]int32, first int32, rf int) ([]*cluster.Partition, kerror.Code, string) {
	var ps []*cluster.Partition
	for i := range int32(len(a)) {
		ids, ok := a[first+i]
		if !ok {
			return nil, kerror.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence"
		}
		replicas, why := d.registered(ids, nil)
		if why != "" {
			return nil, kerror.InvalidReplicaAssignment, why
		}
		if rf >= 0 && len(ids) != rf {
			return nil, kerror.InvalidReplicaAssignment, fmt.Sprintf("The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(ids), rf)
		}
		rf = len(ids)
		ps = append(ps, partition(d.im, kafka.PartitionIndex(first+i), d.im.NextGroup+groupID(i), replicas))
		ps[i].Pinned = d.im.AtLeast(cluster.Level4)
	}
	return ps, kerror.None, ""
}

// registered converts and checks a list of replicas. If why is not "", it is the error, in Apache Kafka's
// words.
func (d *decider) registered(ids []int32, have []kafka.NodeID) (nodes []kafka.NodeID, why string) {
	if len(ids) == 0 {
		return nil, "The manual partition assignment includes an empty replica list."
	}
	for _, id := range ids {
		n := kafka.NodeID(id)
		if d.im.Nodes[n] == nil {
			return nil, fmt.Sprintf("The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if slices.Contains(nodes, n) {
			return nil, fmt.Sprintf("The manual partition assignment includes the broker %d more than once.", id)
		}
		nodes = append(nodes, n)
	}
	return nodes, d.closedTo(nodes, have)
}

func (d *decider) deleteTopics(c *message.DeleteTopics) decision {
	d.recordHandOvers()
	res := message.TopicResults{}
	for _, n := range c.Topics {
		r := message.TopicResult{Name: n.Name, ID: n.ID}
		t := d.im.Topics[n.Name]
		missing := kerror.UnknownTopicOrPartition
		if n.Name == "" {
			t, missing = d.im.ByID[kafka.TopicID(n.ID)], kerror.UnknownTopicID
		}
		if t == nil || (n.ID != [16]byte{} && n.ID != t.ID) {
			r.Code, r.Message = missing, missing.Text()
		} else if err := t.CheckDeletable(); err != nil {
			r.Name, r.ID, r.Code, r.Message = t.Name, t.ID, kerror.PolicyViolation, err.Error()
		} else {
			r.Name, r.ID = t.Name, t.ID
			d.deleteTopic(t, c.Drained, d.broker.DeletedTopicRetention.Milliseconds(), false)
		}
		res.Topics = append(res.Topics, r)
	}
	return decision{body: res}
}

func (d *decider) createPartitions(c *message.CreatePartitions) decision {
	res, first := message.TopicResults{}, d.im.NextGroup
	for i := range c.Topics {
		g := &c.Topics[i]
		code, text := kerror.PolicyViolation, "the topic is a mirror; add partitions at its source"
		if t := d.im.Topics[g.Name]; t == nil || !t.Mirror.ReadOnly() {
			code, text = d.grow(g)
		}
		res.Topics = append(res.Topics, message.TopicResult{Name: g.Name, Code: code, Message: text})
		if d.im.NextGroup-first > maxPartitions {
			return refuse(kerror.PolicyViolation, excessive)
		}
	}
	return decision{body: res}
}

func (d *decider) grow(g *message.GrowTopic) (kerror.Code, string) {
	t := d.im.Topics[g.Name]
	if t == nil {
		return kerror.UnknownTopicOrPartition, ""
	}
	have := int32(len(t.Partitions))
	switch {
	case g.Count == have:
		return kerror.InvalidPartitions, fmt.Sprintf("Topic already has %d partition(s).", have)
	case g.Count < have:
		return kerror.InvalidPartitions, fmt.Sprintf("The topic %s currently has %d partition(s); %d would not be an increase.", g.Name, have, g.Count)
	case g.Count > maxPartitions:
		return kerror.InvalidPartitions, fmt.Sprintf("Number of partitions %d is above the limit of %d.", g.Count, maxPartitions)
	case t.Internal: // groups and transactions are mapped to partitions by this number
		return kerror.InvalidPartitions, fmt.Sprintf("The number of partitions of the internal topic %s cannot be changed.", g.Name)
	}
	var ps []*cluster.Partition
	if g.Assignments != nil {
		if len(g.Assignments) != int(g.Count-have) {
			return kerror.InvalidReplicaAssignment, fmt.Sprintf("Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", g.Count-have, len(g.Assignments))
		}
		a := map[int32][]int32{}
		for i, ids := range g.Assignments {
			a[have+int32(i)] = ids
		}
		var code kerror.Code
		var why string
		if ps, code, why = d.assigned(a, have, len(t.Partitions[0].Replicas)); code != kerror.None {
			return code, why
		}
	} else {
		rf := min(len(t.Partitions[0].Replicas), d.im.Brokers())
		if why := tooFewNodes(d.im, rf); why != "" {
			return kerror.InvalidReplicationFactor, why
		}
		ps = d.placing().place(t.Partitions, t.Configs, int(g.Count-have), rf)
	}
	if err := d.capacity.admitPartitions(d.im, t.Creator, ps, false); err != nil {
		return kerror.PolicyViolation, err.Error()
	}
	if err := d.admitGrowth(t, ps); err != nil {
		return kerror.PolicyViolation, err.Error()
	}
	added := &partitionsRecord{Topic: t.ID, Partitions: ps}
	if d.im.AtLeast(cluster.Level8) && (g.ReadFromStart || d.broker.ReadNewPartitions) {
		for p := have; p < g.Count; p++ {
			added.ReadFromStart = append(added.ReadFromStart, p)
		}
	}
	d.add(record{Partitions: added})
	return kerror.None, ""
}

func (d *decider) allocateProducers(c *message.AllocateProducers) decision {
	n := max(1, min(c.Count, 10_000))
	first := d.im.NextProducer
	d.add(record{Producers: &producersRecord{Next: first + kafka.ProducerID(n)}})
	return decision{body: message.ProducerBlock{First: int64(first), Count: n}}
}

// updateNode updates a node's registration with what the node reports about itself. Its directory and
// registration number must not change.
func (d *decider) updateNode(n *cluster.Node) decision {
	have := d.im.Nodes[n.ID]
	if have == nil || have.Replica != n.Replica || have.Directory != n.Directory {
		return refuse(kerror.InvalidRegistration, fmt.Sprintf("node %d is not registered with directory %x", n.ID, n.Directory))
	}
	if err := CheckRole(have, n.ControllerOnly); err != nil {
		return refuse(kerror.InvalidRegistration, err.Error())
	}
	if why := unsupported(d.im, n); why != "" {
		return refuse(kerror.UnsupportedVersion, why)
	}
	row := *n.At(d.im)
	keepOperatorState(&row, have)
	// A node that is still replaying the log may not know the feature level, or its own last registration.
	if row.Settings == "" {
		row.Settings, row.PausesRetention = have.Settings, have.PausesRetention
	}
	if len(d.im.Nodes) == 1 {
		row.ClockAhead = have.ClockAhead
	}
	if *have != row {
		d.changeSettings(record{Node: &row})
	}
	return decision{body: struct{}{}}
}
