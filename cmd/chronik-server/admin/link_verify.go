package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/logdiff"
	"chronik/actors/message"
	"chronik/protocol/extension"
)

// VerifiedPartition is the comparison of a partition with its source. Error says why it was not completed.
type VerifiedPartition struct {
	TopicPartition
	logdiff.Result
	// Resumed counts the offsets that an earlier run had verified.
	Resumed int64  `json:"resumed,omitempty"`
	Error   string `json:"error,omitempty"`
}

// Verify compares the topics of a link, which must list all partitions, with the source. timeout bounds each read. progress
// is called after each source read and each finished partition, never concurrently. Verify continues from checkpoint, and
// updates it.
func (svc *LinkService) Verify(ctx context.Context, link *admincall.LinkInfo, timeout time.Duration,
	checkpoint *VerifyCheckpoint, progress func(done, total int)) ([]VerifiedPartition, error) {
	brief, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	metadata, err := svc.client.adm.BrokerMetadata(brief)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	// A node serves a connection's requests in turn, so concurrent checks need their own clients.
	clients := make(chan *Client, concurrency)
	for range concurrency {
		own, err := svc.client.clone()
		if err != nil {
			return nil, err
		}
		defer own.Close()
		clients <- New(own)
	}
	// Abandon the run after this many timeouts without a successful source read; it could otherwise take hours.
	const maxTimeouts = 2 * concurrency
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	var mu sync.Mutex
	checks := svc.planVerification(ctx, link, timeout)
	done := 0
	timeouts := 0
	update := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
		progress(done, len(checks))
		if timeouts >= maxTimeouts {
			abandon(errors.New("skipped, since too many reads have timed out"))
		}
	}
	out := make([]VerifiedPartition, len(checks))
	parallel(len(checks), concurrency, func(i int) {
		k := checks[i]
		k.sourceAnswered = func() { update(func() { timeouts = 0 }) }
		k.client = <-clients
		key := checkpointKey(metadata.Cluster, k.status.StorageID, k.Partition)
		earlier := checkpoint.get(key)
		result, err := k.run(ctx, earlier, func(p verifiedPrefix) { checkpoint.set(key, p) })
		clients <- k.client
		out[i] = VerifiedPartition{TopicPartition: k.TopicPartition, Result: result, Resumed: max(min(earlier.To, result.To)-result.From, 0)}
		if err != nil {
			out[i].Error = cmp.Or(context.Cause(ctx), err).Error()
		}
		update(func() {
			done++
			if errors.Is(err, context.DeadlineExceeded) {
				timeouts++
			}
		})
	})
	return out, nil
}

// verifiedTopic is what the checks of a topic's partitions share.
type verifiedTopic struct {
	detail    kadm.TopicDetail
	compacted bool
	purged    bool
}

func (svc *LinkService) planVerification(ctx context.Context, link *admincall.LinkInfo, timeout time.Duration) (all []*mirrorCheck) {
	pace := &readPacer{bytesPerSecond: link.RateLimit, nextReadAt: map[int32]time.Time{}}
	for _, t := range link.Topics {
		if t.DivergedFrom != "" || t.State == cluster.Orphaned {
			continue
		}
		describe := sync.OnceValues(func() (verifiedTopic, error) {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			detail, err := svc.client.topic(ctx, t.Name)
			configs, configErr := svc.client.Configs.OfTopic(ctx, t.Name)
			values := map[string]string{}
			for _, x := range configs {
				values[x.Name] = deref(x.Value)
			}
			compacted := strings.Contains(values["cleanup.policy"], "compact")
			expires := values["retention.ms"] != "-1" || values["retention.bytes"] != "-1"
			return verifiedTopic{detail, compacted, cluster.Purged(t.Name, compacted || expires)}, cmp.Or(err, configErr)
		})
		for index := range int32(t.PartitionCount) {
			if p := partitionInfo(&t, index); t.State == cluster.Promoted && (p.End < 0 || (p.SourceEnd < 0 && !t.Forced)) {
				continue // it was never a mirror
			}
			all = append(all, &mirrorCheck{TopicPartition: TopicPartition{t.Name, index}, timeout: timeout,
				status: &t, describe: describe, pace: pace, fromKafka: !link.Chronik, crc: link.FeatureLevel >= cluster.Level7})
		}
	}
	return all
}

// readPacer keeps the reads through each node within a link's rate limit.
type readPacer struct {
	bytesPerSecond int64 // 0: no limit
	mu             sync.Mutex
	nextReadAt     map[int32]time.Time
}

// charge accounts for a read, and returns the time until which the node's reads must pause to stay within the rate limit.
func (p *readPacer) charge(node int32, began time.Time, bytes int) time.Time {
	if p.bytesPerSecond <= 0 {
		return began
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	cost := time.Duration(bytes) * time.Second / time.Duration(p.bytesPerSecond)
	p.nextReadAt[node] = began.Add(max(p.nextReadAt[node].Sub(began), 0) + cost)
	return p.nextReadAt[node]
}

// mirrorCheck compares one mirror partition with its source. Rescue also uses it to read a log.
type mirrorCheck struct {
	TopicPartition
	client         *Client
	timeout        time.Duration
	status         *admincall.LinkTopicInfo
	describe       func() (verifiedTopic, error)
	sourceAnswered func()
	pace           *readPacer
	fromKafka      bool // the source is not Chronik, so it cannot have become the standby
	crc            bool // see message.LinkReadRequest
	topic          kadm.TopicDetail
}

// run compares what follows the earlier prefix, and passes its progress to save.
func (k *mirrorCheck) run(ctx context.Context, earlier verifiedPrefix, save func(verifiedPrefix)) (result logdiff.Result, err error) {
	info := partitionInfo(k.status, k.Partition)
	if info.Stopped {
		return logdiff.Result{Difference: "the mirror is stopped: " + info.Problem}, nil
	}
	if promoted(k.status) && info.End < 0 {
		return result, errors.New("the offset of its promotion is not known yet; try again")
	}
	t, err := k.describe()
	if err != nil {
		return result, err
	}
	k.topic = t.detail
	// Compare again before reporting a difference. A tombstone that expires between two reads, or a new leader's lower high
	// watermark, looks like a difference once.
	for range 2 {
		result, err = logdiff.Compare(ctx, k.readSourcePaced, k.retrying("mirror", k.readMirror),
			logdiff.Options{Compacted: t.compacted, Purged: t.purged || info.FirstCopy, Promoted: promoted(k.status), PromotedAt: int64(info.End),
				SourceFinal: k.fromKafka && promoted(k.status), Verified: earlier.To,
				Progress: func(offset int64) { save(verifiedPrefix{offset, earlier.ByKey}) }})
		if result.Difference == "" {
			break
		}
	}
	result.ByKey = result.ByKey || earlier.ByKey
	if result.Difference != "" { // it may lie within the prefix
		save(verifiedPrefix{})
	} else if err == nil {
		save(verifiedPrefix{result.To, result.ByKey})
	}
	return result, err
}

// retrying wraps read so that it retries transient errors, such as leader changes, and stalled reads. side names the log in
// errors.
func (k *mirrorCheck) retrying(side string, read logdiff.Log) logdiff.Log {
	return func(ctx context.Context, offset int64, records bool) (chunk message.LogChunk, err error) {
		ctx, cancel := context.WithTimeout(ctx, k.timeout)
		defer cancel()
		var cause error
		err = Retry(ctx, retryInterval, func() (bool, error) {
			chunk, err = read(ctx, offset, records)
			if err == nil && stalled(chunk, offset, records) {
				err = fail(kerr.OffsetNotAvailable, "it returns nothing from offset %d", offset)
			}
			if err == nil || ctx.Err() != nil {
				return false, err
			}
			cause = err
			refreshLeaders(ctx, k.client, &k.topic)
			_, refused := errors.AsType[*kerr.Error](err)
			return kerr.IsRetriable(err) || (!refused && Transient(err)), err
		})
		if err == nil {
			return chunk, nil
		}
		text := cmp.Or(cause, err).Error()
		if refusal, ok := errors.AsType[*extension.Error](cause); ok {
			text = cmp.Or(refusal.Message, text)
		}
		return chunk, fail(cmp.Or(ctx.Err(), err), "cannot read the %s: %s", side, text)
	}
}

// stalled reports whether a read made no progress although offset is within the readable part of the log.
func stalled(c message.LogChunk, offset int64, records bool) bool {
	return c.Next <= offset && c.Start <= offset && offset < c.End && (!records || offset < c.Stable)
}

func (k *mirrorCheck) leader() int32 { return k.topic.Partitions[k.Partition].Leader }

// readSourcePaced reads from the source, and then waits for the rate limit. The wait is outside the read's timeout, which a
// low limit would exceed.
func (k *mirrorCheck) readSourcePaced(ctx context.Context, offset int64, records bool) (message.LogChunk, error) {
	began := time.Now()
	chunk, err := k.retrying("source", k.readSource)(ctx, offset, records)
	if err != nil {
		return chunk, err
	}
	select {
	case <-time.After(time.Until(k.pace.charge(k.leader(), began, chunk.Bytes))):
	case <-ctx.Done():
	}
	return chunk, ctx.Err()
}

func (k *mirrorCheck) readSource(ctx context.Context, offset int64, records bool) (message.LogChunk, error) {
	chunk, err := extension.Do(ctx, k.client.toNode(k.leader()), admincall.LinkRead,
		message.LinkReadRequest{Topic: k.Topic, Partition: k.Partition, Offset: offset, Records: records, CRC: k.crc})
	if err != nil {
		return chunk, err
	}
	k.sourceAnswered()
	if k.Partition > 0 {
		chunk.Partitions = 0 // report a partition count mismatch only for partition 0
	}
	// Kafka cannot report that its log ends in a gap, so assume one once reads have stalled for a quarter of the timeout. If
	// the source was only slow, the mirror's batches in that range are reported as a difference.
	if deadline, _ := ctx.Deadline(); stalled(chunk, offset, records) && time.Until(deadline) < k.timeout*3/4 {
		chunk.Next = chunk.End
	}
	return chunk, nil
}

func (k *mirrorCheck) readMirror(ctx context.Context, offset int64, records bool) (chunk message.LogChunk, err error) {
	req := message.LinkReadRequest{Partition: k.Partition, Offset: offset, Records: records, CRC: k.crc}
	chunk, err = k.client.undelayed().Records.readChunk(ctx, k.topic, req, logdiff.FetchBytes, records)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		chunk, err = k.mirrorBounds(ctx, offset)
	}
	chunk.Partitions = len(k.topic.Partitions)
	return chunk, err
}

func (k *mirrorCheck) mirrorBounds(ctx context.Context, offset int64) (chunk message.LogChunk, err error) {
	at := func(timestamp int64, isolation int8) int64 {
		found, failure := k.client.undelayed().Records.listOffsets(ctx, []TopicPartition{k.TopicPartition}, timestamp, isolation)
		err = cmp.Or(err, failure)
		return found[k.TopicPartition]
	}
	chunk = message.LogChunk{Next: offset, Start: at(earliest, readUncommitted), End: at(latest, readUncommitted),
		Stable: at(latest, readCommitted)}
	return chunk, err
}
