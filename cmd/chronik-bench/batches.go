package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// batches runs senders that each wait for a batch's acknowledgement before they send the next.
func batches(o options, m *meter) (result, error) {
	targets, err := leaders(o)
	if err != nil {
		return result{}, err
	}
	values := make([][]byte, o.records)
	for i := range values {
		head := fmt.Sprintf(`{"n":%d,"t":"`, i)
		values[i] = []byte(head + strings.Repeat("x", max(o.record-len(head)-2, 0)) + `"}`)
	}
	ctx, cancel := context.WithTimeout(context.Background(), o.warmUp+o.duration+overtime)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	senders := make([]func(context.Context) error, o.connections)
	for i := range senders {
		if o.url != "" {
			senders[i] = httpSender(o, values)
			continue
		}
		cl, err := dial(o, kgo.DefaultProduceTopic(o.topic), kgo.ManualFlushing(), kgo.MaxBufferedRecords(o.records),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err != nil {
			return result{}, err
		}
		context.AfterFunc(ctx, cl.Close)
		senders[i] = kafkaSender(cl, values, i, len(targets))
	}
	var running sync.WaitGroup
	m.begin()
	for _, send := range senders {
		lane := m.lane()
		running.Go(func() {
			for began := time.Now(); began.Before(m.until); began = time.Now() {
				if err := send(ctx); err != nil {
					fail(err)
					return
				}
				lane.record(began, time.Now(), 1, o.records, o.records*o.record)
			}
		})
	}
	running.Wait()
	return m.result(), context.Cause(ctx)
}

// kafkaSender writes each batch to the next partition, as a REST proxy does with records without keys.
func kafkaSender(cl *kgo.Client, values [][]byte, turn, partitions int) func(context.Context) error {
	return func(ctx context.Context) error {
		turn++
		first := kgo.AbortingFirstErrPromise(cl)
		for _, value := range values {
			cl.Produce(ctx, &kgo.Record{Value: value, Partition: int32(turn % partitions)}, first.Promise())
		}
		if err := cl.Flush(ctx); err != nil {
			return err
		}
		return first.Err()
	}
}

// httpSender posts each batch to the REST proxy's v2 API, over a connection of its own.
func httpSender(o options, values [][]byte) func(context.Context) error {
	client, url := &http.Client{Transport: &http.Transport{}}, strings.TrimSuffix(o.url, "/")+"/topics/"+o.topic
	body := fmt.Appendf(nil, `{"records":[{"value":%s}]}`, bytes.Join(values, []byte(`},{"value":`)))
	var answer bytes.Buffer
	return func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		req.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		answer.Reset()
		if _, err := io.Copy(&answer, resp.Body); err != nil {
			return err
		}
		if bytes.Count(answer.Bytes(), []byte(`"error_code":null`)) != len(values) {
			return fmt.Errorf("not all records were written: %s: %.300s", resp.Status, &answer)
		}
		return nil
	}
}
