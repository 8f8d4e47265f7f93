package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/protocol/config"
)

func TestRestoredTopicValidatesOnlyNewRecords(t *testing.T) {
	addr := startNode(t)
	run := func(lines ...string) (out string) {
		for _, line := range lines {
			var err error
			if out, err = runLine(commands(), line, "-b", addr); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
		return out
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	produce := func(topic string, want error) {
		err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("no schema")}).FirstErr()
		if !errors.Is(err, want) {
			t.Fatalf("producing to %s: got %v, want %v", topic, err, want)
		}
	}
	run("topic create orders")
	produce("orders", nil)
	run("topic alter orders -c "+config.ValidateValues+"=true", "backup create", "backup restore-topic orders --as copy")
	produce("copy", kerr.InvalidRecord)
	if got := run("topic consume copy --to-end"); got != "no schema\n" {
		t.Errorf("the restored topic has %q", got)
	}
}

func TestProduceNamesTheRefusedRecord(t *testing.T) {
	enterSchemaFiles(t)
	n := startRegistry(t, "schema register t-value order.avsc",
		"topic create t -p 1 -c schema.validation.level=payload -c "+config.ValidateValues+"=true")
	const valid, truncated = "\x00\x00\x00\x00\x01\x02\n", "\x00\x00\x00\x00\x01\x80\n"
	n.reading(valid+valid+truncated+valid).fails("topic produce t", "record 3: value:", `field "id"`, "INVALID_RECORD")
	// A description needs no Read, so it must not quote the reason.
	out, err := runLine(commands(), "topic describe t", "-b", n.addr)
	if err != nil || !strings.Contains(out, "schema validation failed") || strings.Contains(out, `field "id"`) {
		t.Errorf("%v: %s", err, out)
	}
}
