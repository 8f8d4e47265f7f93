package admin

import (
	"cmp"
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// batchProducer is an idempotent producer of batches that its caller builds, since franz-go changes some timestamps.
// The caller also retries, and must not send a different batch after a failed one.
type batchProducer struct {
	client          *Client
	transactionalID *string
	id              int64
	epoch           int16
	sequences       map[TopicPartition]kafka.Sequence
}

// newBatchProducer gets a producer id. With a transactional id, it fences the previous producer and aborts its transaction.
func newBatchProducer(ctx context.Context, c *Client, transactionalID *string, timeoutMillis int32) (*batchProducer, error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = transactionalID, timeoutMillis
	resp, err := req.RequestWith(ctx, c.toCluster())
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	return &batchProducer{c, transactionalID, resp.ProducerID, resp.ProducerEpoch, map[TopicPartition]kafka.Sequence{}}, nil
}

// nextBatch returns the parameters of a partition's next batch.
func (b *batchProducer) nextBatch(p TopicPartition, codec batch.Codec) batch.Params {
	return batch.Params{Codec: codec, Transactional: b.transactionalID != nil,
		Producer: &batch.Producer{ID: kafka.ProducerID(b.id), Epoch: kafka.ProducerEpoch(b.epoch), Sequence: b.sequences[p]}}
}

// send makes one attempt to write a batch, and returns its base offset.
func (b *batchProducer) send(ctx context.Context, t kadm.TopicDetail, partition int32, raw []byte) (int64, error) {
	leader, err := partitionLeader(t, partition)
	if err != nil {
		return 0, err
	}
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks = b.transactionalID, -1
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: t.Topic, TopicID: t.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: raw}}}}
	resp, err := req.RequestWith(ctx, b.client.kafka.Broker(int(leader)))
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, cmp.Or[error](err, kerr.UnknownServerError)
	}
	result := resp.Topics[0].Partitions[0]
	if result.ErrorCode != 0 {
		return 0, explain(kerr.ErrorForCode(result.ErrorCode), recordErrorOf(result).reason)
	}
	h, _ := batch.ParseHeader(raw)
	b.sequences[TopicPartition{t.Topic, partition}] = (h.BaseSequence + kafka.Sequence(h.RecordCount)) & math.MaxInt32 // wraps to 0
	return result.BaseOffset, nil
}
