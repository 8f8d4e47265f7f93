package kafkatools

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/term"

	"chronik/cmd/chronik-server/admin"
)

var producerOptions = []option{
	{"bootstrap-server broker-list", one, serverOption.usage},
	{"command-config producer.config", one, configOption.usage},
	{"command-property producer-property", repeated, "client property, as KEY=VALUE"},
	{"topic", one, "topic that gets a record for each line of input"},
	{"reader-property property", repeated, "KEY=VALUE: parse.key, key.separator, parse.headers, headers.delimiter, " +
		"headers.separator, headers.key.separator, null.marker or ignore.error"},
	{"compression-codec", optional, "none, gzip (without a value), snappy, lz4 or zstd"},
	{"sync", none, "wait for each record before sending the next"},
	{"max-block-ms", one, "how long to wait for the cluster"},
	{"request-required-acks", one, "accepted; records are always written with acks=all"},
	{"batch-size", one, "accepted; has no effect"},
	{"timeout", one, "accepted; has no effect"},
}

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
	"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

// lineFormat turns lines into records.
type lineFormat struct {
	p               properties
	headerSeparator *regexp.Regexp
}

// No line equals the default null.marker.
var readerDefaults = properties{"parse.key": "", "parse.headers": "", "ignore.error": "", "null.marker": "\n",
	"key.separator": "\t", "headers.delimiter": "\t", "headers.separator": ",", "headers.key.separator": ":"}

func (f lineFormat) bytes(text string) []byte {
	if text == f.p["null.marker"] {
		return nil
	}
	return []byte(text)
}

// parse returns a line's record, and the property of the first separator that the line lacks.
func (f lineFormat) parse(line string) (record admin.Record, missing string) {
	field := func(enabled, separator string) []byte {
		if !f.p.on(enabled) {
			return nil
		}
		text, rest, ok := strings.Cut(line, f.p[separator])
		if !ok {
			missing = cmp.Or(missing, separator)
			return nil
		}
		line = rest
		return f.bytes(text)
	}
	if headers := field("parse.headers", "headers.delimiter"); headers != nil {
		for _, pair := range f.headerSeparator.Split(string(headers), -1) {
			key, value, ok := strings.Cut(pair, f.p["headers.key.separator"])
			h := admin.Header{Key: []byte(key), Value: f.bytes(value)}
			if !ok {
				h.Value, missing = nil, "headers.key.separator"
			}
			record.Headers = append(record.Headers, h)
		}
	}
	record.Key = field("parse.key", "key.separator")
	record.Value = f.bytes(line)
	return record, missing
}

func produce(r *run) (err error) {
	r.exactlyOne("topic")
	r.number("batch-size", 0, math.MaxInt32)
	r.number("timeout", 0, math.MaxInt64)
	format := lineFormat{p: r.withDefaults("reader-property", readerDefaults)}
	if format.headerSeparator, err = regexp.Compile(format.p["headers.separator"]); err != nil {
		r.reject("headers.separator: %v", err)
	}
	codec := cmp.Or(r.client["compression.type"], "none")
	if r.has("compression-codec") {
		codec = cmp.Or(r.text("compression-codec"), "gzip")
	}
	compression := kgo.ProducerBatchCompression(choose(r.arguments, "--compression-codec", codec, codecs))
	r.timeout = r.millis("--max-block-ms", cmp.Or(r.text("max-block-ms"), r.client["max.block.ms"]), r.timeout)
	if err := r.connect("console-producer", r.timeout, compression); err != nil {
		return err
	}
	var p *admin.Producer
	err = r.step(func(ctx context.Context) (err error) {
		err = autoCreate(ctx, r.kafka, r.text("topic"))
		if err == nil {
			p, err = r.admin.Records.NewProducer(ctx, r.text("topic"), admin.DeliveryTimeout)
		}
		return err
	})
	if err != nil {
		return err
	}
	defer p.Close()
	err = writeLines(r, p, format)
	return cmp.Or(p.Flush(context.WithoutCancel(r.ctx)), err) // lines before a mistake or Ctrl-C are kept
}

// autoCreate waits for a topic, which the broker creates if it is configured to.
func autoCreate(ctx context.Context, kafka *kgo.Client, topic string) error {
	err := admin.Retry(ctx, retryInterval, func() (bool, error) {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
		resp, err := req.RequestWith(ctx, kafka)
		if err == nil && len(resp.Topics) == 1 {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		return kerr.IsRetriable(err), err
	})
	if err != nil {
		return fmt.Errorf("topic %q: %w", topic, err)
	}
	return nil
}

func writeLines(r *run, p *admin.Producer, format lineFormat) error {
	input := bufio.NewScanner(r.in)
	lines := make(chan string)
	done := make(chan struct{})
	input.Buffer(nil, p.MaxRecordBytes())
	defer close(done)
	go func() { // a read cannot be interrupted
		defer close(lines)
		for input.Scan() {
			select {
			case lines <- input.Text():
			case <-done:
				return
			}
		}
	}()
	file, isFile := r.in.(*os.File)
	prompt := isFile && term.IsTerminal(int(file.Fd()))
	for number := 1; ; number++ {
		if prompt {
			r.warnf(">")
		}
		select {
		case <-r.ctx.Done():
			return r.ctx.Err()
		case <-p.Failed():
			return nil // Flush has the cause
		case line, more := <-lines:
			if !more && input.Err() != nil {
				return fmt.Errorf("cannot read line %d: %w", number, input.Err())
			} else if !more {
				return nil
			}
			record, missing := format.parse(line)
			if missing != "" && !format.p.on("ignore.error") {
				return fmt.Errorf("line %d has no %s %q; it and the following lines were not sent", number, missing, format.p[missing])
			}
			err := p.Write(record)
			if err == nil && r.has("sync") {
				err = p.Flush(r.ctx)
			}
			if err != nil {
				return err
			}
		}
	}
}
