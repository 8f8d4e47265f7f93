package restproxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// leader is a partition that checks sequences as a broker does.
type leader struct {
	mu     sync.Mutex
	random *rand.Rand
	faults int // of 100 requests
	log    []string
	last   *batch.Header
	base   int64  // of last
	sent   int    // records of all attempts
	roomy  bool   // ignores leaderMaxBatch
	late   []byte // a batch whose request has timed out, and is still on its way
}

const leaderMaxBatch = 400

func (l *leader) append(raw []byte) (out kmsg.ProduceResponseTopicPartition) {
	h, _ := batch.ParseHeader(raw)
	var values []string
	for r := range batch.Records(raw) {
		if strings.HasPrefix(string(r.Value), "bad") && len(out.ErrorRecords) <= maxNamed {
			out.ErrorRecords = append(out.ErrorRecords, kmsg.ProduceResponseTopicPartitionErrorRecord{RelativeOffset: int32(len(values))})
		}
		values = append(values, string(r.Value))
	}
	l.sent += len(values)
	sameEpoch, next := l.last != nil && l.last.ProducerEpoch == h.ProducerEpoch, kafka.Sequence(0)
	if sameEpoch {
		next = l.last.BaseSequence + kafka.Sequence(l.last.RecordCount)
	}
	switch {
	case len(raw) > leaderMaxBatch && !l.roomy:
		out.ErrorCode, out.ErrorRecords = int16(kerror.MessageTooLarge), nil
	case out.ErrorRecords != nil:
		out.ErrorCode = int16(kerror.InvalidRecord)
	case l.last != nil && h.ProducerEpoch < l.last.ProducerEpoch:
		out.ErrorCode = int16(kerror.InvalidProducerEpoch)
	case sameEpoch && h.BaseSequence == l.last.BaseSequence && h.RecordCount == l.last.RecordCount:
		out.BaseOffset = l.base
	case h.BaseSequence != next:
		out.ErrorCode = int16(kerror.OutOfOrderSequenceNumber)
	default:
		l.last, l.base = &h, int64(len(l.log))
		l.log = append(l.log, values...)
		out.BaseOffset = l.base
	}
	return out
}

func (l *leader) serve(raw []byte) (out kmsg.ProduceResponseTopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.late != nil && l.random.IntN(3) == 0 {
		l.append(l.late)
		l.late = nil
	}
	if l.random.IntN(100) >= l.faults {
		return l.append(raw)
	}
	codes := []kerror.Code{kerror.NotLeaderOrFollower, kerror.RequestTimedOut, kerror.NotEnoughReplicas,
		kerror.BrokerNotAvailable, kerror.NetworkException, kerror.NotEnoughReplicas, kerror.ThrottlingQuotaExceeded}
	code := codes[l.random.IntN(len(codes))]
	switch code {
	case kerror.NotLeaderOrFollower:
		l.append(raw)
	case kerror.RequestTimedOut:
		l.late = raw
	}
	return kmsg.ProduceResponseTopicPartition{ErrorCode: int16(code)}
}

// TestResultsAreTrue sends several requests with one producer through faults, and compares each result with the logs.
func TestResultsAreTrue(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			sent, leaders := deliverAmidFaults(t, seed)
			for partition, l := range leaders {
				var written []string
				for _, r := range sent[partition] {
					at, outcome := slices.Index(l.log, string(r.value)), "durable"
					if r.failure != nil {
						outcome = r.failure.outcome()
					}
					outcomes[outcome]++
					if (outcome == "durable" && int64(at) != r.offset) || (outcome == "refused" && at >= 0) {
						t.Fatalf("seed %d: %.20s is %s with offset %d, but is at %d", seed, r.value, outcome, r.offset, at)
					}
					if at >= 0 {
						written = append(written, string(r.value))
					}
				}
				if !slices.Equal(written, l.log) {
					t.Fatalf("seed %d: the log is %v, want %v", seed, l.log, written)
				}
			}
		})
	}
	if len(outcomes) != 3 {
		t.Errorf("the seeds reach only %v", outcomes)
	}
}

func deliverAmidFaults(t *testing.T, seed uint64) (sent [3][]*record, leaders [3]*leader) {
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range leaders {
		leaders[i] = &leader{random: rand.New(rand.NewPCG(seed, uint64(i+1)))}
	}
	d := delivery{maxProduce: 2000, leaderOf: func(partition int32) wal.ReplicaID { return wal.ReplicaID(1 + partition/2) },
		request: func(_ wal.ReplicaID, req kmsg.Request, _ int) (kmsg.Response, *extension.Error) {
			var topic kmsg.ProduceResponseTopic
			for _, p := range req.(*kmsg.ProduceRequest).Topics[0].Partitions {
				out := leaders[p.Partition].serve(p.Records)
				out.Partition = p.Partition
				topic.Partitions = append(topic.Partitions, out)
			}
			return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{topic}}, nil
		}}
	p := &producer{sequences: map[kafka.TopicPartition]*batch.Producer{}}
	for request := range 4 {
		var queues []*queue
		var mustSucceed []*record
		for i, l := range leaders {
			l.faults = []int{0, 0, 40, 100}[random.IntN(4)]
			q := &queue{partition: int32(i), maxBatch: maxBatch, next: p.at("t", int32(i))}
			for n := range []int{1, 3, 40}[random.IntN(3)] {
				r := &record{value: fmt.Append(nil, request, n)}
				switch kind := random.IntN(20); {
				case kind == 0:
					r.value = append([]byte("bad"), r.value...)
				case kind == 1:
					r.value = append(r.value, make([]byte, leaderMaxBatch)...)
				case l.faults == 0:
					mustSucceed = append(mustSucceed, r)
				}
				q.records = append(q.records, r)
			}
			sent[i] = append(sent[i], q.records...)
			queues = append(queues, q)
		}
		ctx, cancel := context.WithTimeout(t.Context(), deliveryTimeout)
		d.run(ctx, queues)
		cancel()
		for _, r := range mustSucceed {
			if r.failure != nil {
				t.Fatalf("seed %d: a good record for a healthy partition has failed: %v", seed, r.failure)
			}
		}
	}
	return sent, leaders
}

func TestInvalidRecordsCostLinearWork(t *testing.T) {
	const total = 20_000
	for _, every := range []int{1, 2, 10} {
		l, q := &leader{roomy: true}, &queue{maxBatch: maxBatch, next: &batch.Producer{}}
		for i := range total {
			q.records = append(q.records, &record{value: []byte("good")})
			if i%every == 0 {
				q.records[i].value = []byte("bad")
			}
		}
		for len(q.records) > 0 {
			result := l.append(q.build(q.fill(maxProduce)))
			q.answered(&result)
		}
		if len(l.log) != total-total/every || l.sent > 12*total {
			t.Errorf("1 of %d is invalid: %d records were sent, and %d written", every, l.sent, len(l.log))
		}
	}
}

func TestStatusShowsWhatARetryWouldWrite(t *testing.T) {
	good, invalid := &record{}, &record{failure: kafkaFailure(kerror.InvalidRecord, "")}
	denied := &record{failure: kafkaFailure(kerror.TopicAuthorizationFailed, "")}
	for want, records := range map[int][]*record{
		http.StatusOK:                  {invalid, good},
		http.StatusUnprocessableEntity: {invalid},
		http.StatusTooManyRequests:     {good, denied, {failure: kafkaFailure(kerror.ThrottlingQuotaExceeded, "")}},
		http.StatusServiceUnavailable:  {good, invalid, denied, {failure: errNoLeader}},
	} {
		if got, _ := statusOf(records); got != want {
			t.Errorf("status %d, want %d", got, want)
		}
	}
}

func TestStatus200HidesOnlyInvalidRecords(t *testing.T) {
	invalid := []kerror.Code{kerror.InvalidRecord, kerror.MessageTooLarge, kerror.RecordListTooLarge}
	hidden := func(f *failure) bool {
		status, _ := statusOf([]*record{{}, {failure: kafkaFailure(kerror.InvalidRecord, "")}, {failure: f}, {}})
		return status == http.StatusOK
	}
	for code := kerror.UnknownServerError; code < 200; code++ {
		if code != kerror.None && hidden(kafkaFailure(code, "x")) != slices.Contains(invalid, code) {
			t.Errorf("wrong status for %v", code)
		}
	}
	for _, code := range []int{codeForbidden, codeNoPartition, codeSerialization, http.StatusRequestEntityTooLarge} {
		if hidden(fail(code, "x")) {
			t.Errorf("status 200 for %d", code)
		}
	}
	if !kafkaFailure(kerror.UnsupportedVersion, "").temporary() {
		t.Error("a cluster that awaits its upgrade refuses records for good")
	}
}

func TestRefusalWithoutNamesSparesValidRecords(t *testing.T) {
	l, q := &leader{}, &queue{maxBatch: maxBatch, next: &batch.Producer{}}
	for _, value := range []string{"a", "b", "bad", "c"} {
		q.records = append(q.records, &record{value: []byte(value)})
	}
	for len(q.records) > 0 {
		result := l.append(q.build(q.fill(maxProduce)))
		result.ErrorRecords = nil
		q.answered(&result)
	}
	if !slices.Equal(l.log, []string{"a", "b", "c"}) {
		t.Errorf("the log is %v", l.log)
	}
}

func TestProducerPoolIsBoundedAndByPrincipal(t *testing.T) {
	var pool producerPool
	for id := range kafka.ProducerID(maxIdleProducers + 1) {
		pool.put(&producer{principal: fmt.Sprint("User:", id), id: id})
	}
	if pool.take("User:0") != nil || pool.take("User:7").id != 7 || pool.take("User:7") != nil {
		t.Error("the pool has kept its oldest producer, or has given one out twice")
	}
}

func TestMemoryLeavesRoomForOthers(t *testing.T) {
	m := memory{limit: 800}
	held := int64(0)
	for m.resize("greedy", 0, 10) {
		held += 10
	}
	if held != 700 || !m.resize("modest", 0, 50) {
		t.Errorf("one user holds %d of 800, or has shut out another", held)
	}
	if !m.resize("greedy", held, 0) || !m.resize("modest", 50, 5000) || m.resize("modest", 0, 1) {
		t.Error("a request cannot grow in a free pool, or is followed by another of its user")
	}
}
