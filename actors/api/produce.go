package api

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/registry/validation"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// grace is how much longer a call waits than the client's timeout, so that the replica can report the
// timeout itself.
const grace = 2 * time.Second

// produceCall is a Produce request that is being handled.
type produceCall struct {
	*Call
	req  *kmsg.ProduceRequest
	resp kmsg.ProduceResponse
	im   *cluster.Image
	left int // replies still to come, plus one until all partitions have been handed out
	// leaders are the nodes that the response names as leaders (KIP-951).
	leaders      []kafka.NodeID
	refused      string // error that makes a request with acks=0 close the connection, "" if none
	recompressed int64  // bytes
	waiters      appendWaiters
	observed     bool // the connection's backlogTrial has seen a batch of this request
}

// produce answers Produce 3-13. Each batch is validated here and appended by the partition's replica,
// which replies once the batch is as durable as acks demands. The byte fields of the request point into
// the received frame, which is kept until the replicas have copied them.
func produce(c *Call) {
	req := c.Request.(*kmsg.ProduceRequest)
	p := &produceCall{Call: c, req: req, resp: kmsg.NewProduceResponse(), im: c.Image(), left: 1}
	for i := range req.Topics {
		t := &req.Topics[i]
		x := kmsg.NewProduceResponseTopic()
		x.Topic, x.TopicID = t.Topic, t.TopicID
		x.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		p.resp.Topics = append(p.resp.Topics, x)
		p.waiters.expected += len(t.Partitions)
	}
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			p.partition(i, j)
		}
	}
	if c.Client.Validating() {
		c.Client.schemas.await(p)
		return
	}
	p.finish()
}

// finish is called when all partitions have been handed out.
func (p *produceCall) finish() {
	switch {
	case p.refused != "":
		p.Close("rejected a batch with acks=0: " + p.refused)
	case p.req.Acks == 0:
		p.NoReply()
	default:
		p.arrived()
	}
}

func (p *produceCall) arrived() {
	if p.left--; p.left == 0 && !p.Answered() {
		p.endpoints()
		p.Reply(&p.resp)
	}
}

// partition handles the batch for one partition.
func (p *produceCall) partition(i, j int) {
	t, rp, out := &p.req.Topics[i], &p.req.Topics[i].Partitions[j], &p.resp.Topics[i].Partitions[j]
	*out = kmsg.NewProduceResponseTopicPartition()
	out.Partition, out.BaseOffset, out.LogAppendTime, out.LogStartOffset = rp.Partition, -1, -1, -1
	if a := p.req.Acks; a < -1 || a > 1 {
		p.refuse(out, kerror.InvalidRequiredAcks, "")
		return
	}
	topic, part, pid, code := p.lookup(p.im, t.Topic, t.TopicID, p.req.Version >= 13, rp.Partition)
	switch {
	case topic == nil && p.req.Version < 13 && cluster.CheckTopicName(t.Topic) == "" && p.mayCreate(t.Topic):
		// A Produce does not say whether its client wants topics created, and one that has not heard of a
		// deletion yet must not undo it.
		if _, deleted := p.im.DeletedNames[t.Topic]; !deleted {
			p.ensureTopic(t.Topic)
		}
		p.refuse(out, code, "")
	case part == nil:
		p.refuseBatch(out, topic, claimedRecords(rp.Records), code, "")
	case topic.Internal:
		p.refuseBatch(out, topic, claimedRecords(rp.Records), kerror.InvalidTopicException, "")
	case code != kerror.None:
		p.notLeader(out, part, code)
	default:
		p.append(out, topic, part, pid, rp.Records)
	}
}

func (p *produceCall) append(out *kmsg.ProduceResponseTopicPartition, topic *cluster.Topic, part *cluster.Partition, pid *actor.PID, raw []byte) {
	now := p.Began
	cfg := p.Client.topicConfig(p.im, topic)
	options := rules(cfg, topic, part, p.req.Version, p.Client.Node.Expiry().Stamp(now))
	options.Limits = decompressionLimits(p.im, cfg, p.Client.Node.Budget)
	schemaRules := validation.Rules{Topic: topic.Name, Validation: cfg.Validation}
	if schemaRules.Enabled() {
		options.Inspection = p.Client.schemas.begin(p.Client.Shared.Validation, schemaRules)
	}
	valid, h, fault := batch.Validate(raw, &options)
	if fault != nil {
		addRecordErrors(out, fault.Records)
		text, _ := fault.ClientText()
		if fault.Limit == batch.DecompressedLimit || fault.Limit == batch.MemoryLimit {
			text += decompressionRemedy(p.im, fault.Limit)
		}
		p.refuse(out, fault.Code, text)
		p.noteRefusal(topic, claimedRecords(raw), fault.Code, faultReason(fault, raw, &options))
		if fault.WithLogStart() && p.req.Acks != 0 {
			p.logStart(out, pid)
		}
		return
	}
	switch id := p.req.TransactionID; {
	case !h.Transactional():
	case id == nil:
		p.refuseBatch(out, topic, h.RecordCount, kerror.TransactionalIDAuthorizationFailed, "")
		return
	case *id == "":
		p.refuseBatch(out, topic, h.RecordCount, kerror.InvalidRequest, "")
		return
	}
	free, ok := p.hold(raw, valid)
	if !ok {
		p.refuseBatch(out, topic, h.RecordCount, kerror.MessageTooLarge, tooMuchRecompressed)
		return
	}
	timeout := time.Duration(max(p.req.TimeoutMillis, 0)) * time.Millisecond
	m := &message.AppendBatch{Raw: valid, Header: h, Acks: p.req.Acks, Deadline: now.Add(timeout), LeaderEpoch: kafka.NoLeaderEpoch, Free: free}
	m.User = p.Client.user
	if p.req.Acks == -1 && (cfg.StoreReplication == config.StoreAll || p.Client.slow != nil) {
		m.FastCommitsFor = p.fastCommitsFor(&m.Header, part.Group)
	}
	if h.Transactional() {
		// From version 12 on, the first batch for a partition adds it to the transaction (KIP-890).
		m.Transaction = &message.Transaction{ID: *p.req.TransactionID, Add: p.req.Version >= 12, Abortable: p.req.Version >= 11}
	}
	if o := (outgoing{m, out, topic, part, pid, summarize(&h, cfg, &options)}); schemaRules.Enabled() {
		p.Client.schemas.route(p, schemaRules, o)
	} else {
		p.send(o)
	}
}

// send hands a valid batch to its replica.
func (p *produceCall) send(o outgoing) {
	m, part, pid := o.AppendBatch, o.part, o.replica
	p.countReceived(o.topic, int(m.Header.RecordCount), len(m.Raw))
	if p.req.Acks == 0 {
		m.ReplyTo = message.ReplyTo{PID: p.host.Self()}
		p.Client.sentUnconfirmed(part.Group)
		p.Tell(pid, m)
		if o.summary.expired {
			p.noteExpired(o.topic, o.summary)
		}
		return
	}
	p.left++
	m.Trace = p.startTrace()
	p.waiters.ask(p, o)
}

// appendTimeout is how long to wait for a replica's reply.
func (p *produceCall) appendTimeout() time.Duration {
	return max(time.Duration(p.req.TimeoutMillis)*time.Millisecond, Patience) + grace
}

func addRecordErrors(out *kmsg.ProduceResponseTopicPartition, records []batch.RecordError) {
	for _, r := range records {
		e := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		e.RelativeOffset, e.ErrorMessage = r.Index, nullable(r.Text)
		out.ErrorRecords = append(out.ErrorRecords, e)
	}
}

// logStart adds the log start offset to the response for a batch that was refused before it reached the
// replica.
func (p *produceCall) logStart(out *kmsg.ProduceResponseTopicPartition, pid *actor.PID) {
	p.left++
	askFor(p.Call, pid, func(r message.ReplyTo) any {
		return &message.DescribeReplica{ReplyTo: r}
	}, func(r *message.DescribeReplicaReply, ok bool) {
		if ok && r.Reason == kerror.None {
			out.LogStartOffset = int64(r.LogStart)
		}
		p.arrived()
	})
}

func rules(cfg *config.Topic, topic *cluster.Topic, part *cluster.Partition, version int16, now time.Time) batch.Options {
	codec := batch.KeepCodec
	if cfg.CompressionType != "producer" {
		if named, ok := batch.ParseCodec(cfg.CompressionType); ok {
			codec = named
		}
	}
	return batch.Options{Partition: kafka.TopicPartition{Topic: topic.Name, Partition: part.Index}, Version: version, Now: kafka.Timestamp(now.UnixMilli()),
		LogAppendTime: cfg.TimestampType == "LogAppendTime", TimestampBeforeMaxMs: cfg.TimestampBeforeMaxMs, TimestampAfterMaxMs: cfg.TimestampAfterMaxMs,
		MaxBytes: cfg.MaxMessageBytes, SegmentBytes: cfg.SegmentBytes, Compression: codec, Level: cfg.CompressionLevel(), KeysRequired: cfg.MayCompact(),
		MaxRecordBytes: cfg.MaxRecordBytes}
}

func (p *produceCall) appended(w *appendWaiter, r *message.AppendBatchReply, ok bool) {
	switch out := w.out; {
	case !ok:
		p.refuse(out, kerror.RequestTimedOut, "")
	case r.Reason == kerror.NotLeaderOrFollower:
		p.notLeader(out, w.part, r.Reason)
	case r.Reason != kerror.None:
		p.refuse(out, r.Reason, r.Message)
		p.noteRefusal(w.topic, w.summary.records, r.Reason, w.reason(r))
		out.LogStartOffset = int64(r.LogStartOffset)
	default:
		out.BaseOffset, out.LogAppendTime, out.LogStartOffset = int64(r.BaseOffset), int64(r.LogAppendTime), int64(r.LogStartOffset)
		p.endTrace(r.Trace)
		if w.summary.expired {
			p.noteExpired(w.topic, w.summary)
		}
	}
}

// refuse sets a partition's error. With acks=0 there is no response. The connection is closed instead,
// once the request's other batches have been handed out, as in Apache Kafka.
func (p *produceCall) refuse(out *kmsg.ProduceResponseTopicPartition, code kerror.Code, text string) {
	if p.req.Acks == 0 {
		p.refused = code.String()
		return
	}
	out.ErrorCode, out.ErrorMessage = int16(code), nullable(text)
}

// refuseBatch is refuse for a batch that counts among its topic's problems.
func (p *produceCall) refuseBatch(out *kmsg.ProduceResponseTopicPartition, topic *cluster.Topic, records int32,
	code kerror.Code, text string) {
	p.refuse(out, code, text)
	p.noteRefusal(topic, records, code, text)
}

// notLeader refuses a batch for a partition that this node does not lead, and names the leader if there
// is one (KIP-951).
func (p *produceCall) notLeader(out *kmsg.ProduceResponseTopicPartition, part *cluster.Partition, code kerror.Code) {
	leader, epoch := p.leaderOf(p.im, part.Group)
	text := ""
	if leader == kafka.NoNode {
		text = NoLeaderText
		p.Client.Shared.noLeader(p.Call, part)
	}
	p.refuse(out, code, text)
	if p.req.Version >= 10 && leader != kafka.NoNode {
		out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = int32(leader), int32(epoch)
		if !slices.Contains(p.leaders, leader) {
			p.leaders = append(p.leaders, leader)
		}
	}
}

// endpoints adds the addresses of the leaders that the response names.
func (p *produceCall) endpoints() {
	if len(p.leaders) == 0 {
		return
	}
	for _, b := range p.brokers(p.im) {
		if slices.Contains(p.leaders, b.id) {
			x := kmsg.NewProduceResponseBroker()
			x.NodeID, x.Host, x.Port, x.Rack = int32(b.id), b.host, b.port, b.rack
			p.resp.Brokers = append(p.resp.Brokers, x)
		}
	}
}
