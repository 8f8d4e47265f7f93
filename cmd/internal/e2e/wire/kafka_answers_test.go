//go:build e2e

package wire

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestLargeCompressedRecords: librdkafka makes one snappy block of a whole batch.
func TestLargeCompressedRecords(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "kcat")
	n := startWithMemory(t, 1<<30)
	file := filepath.Join(t.TempDir(), "record")
	if err := os.WriteFile(file, []byte(strings.Repeat("twenty bytes of text", 1_000_000)), 0o600); err != nil {
		t.Fatal(err)
	}
	kcat := func(args ...string) string {
		t.Helper()
		line := append([]string{"-b", n.Addr, "-q", "-X", "message.max.bytes=33554432"}, args...)
		out, err := e2e.Run(t, time.Minute, "", "kcat", line...)
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return out
	}
	for _, stored := range []string{"producer", "lz4"} {
		configs := map[string]*string{"max.message.bytes": new("33554432"), "compression.type": &stored}
		e2e.CreateTopic(t, []string{n.Addr}, stored, 1, 1, configs)
		for _, codec := range []string{"snappy", "gzip", "lz4", "zstd"} {
			kcat("-P", "-t", stored, "-z", codec, file)
		}
		if got := kcat("-C", "-t", stored, "-c4", "-e", "-f", "%S "); got != strings.Repeat("20000000 ", 4) {
			t.Errorf("compression.type=%s: records of %q bytes were read", stored, got)
		}
	}
}

// TestLogLevelAtRunTime: kafka-configs changes the level of the root logger. The error codes are Apache Kafka's.
func TestLogLevelAtRunTime(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	if out, err := e2e.Java(t, time.Minute, "", "kafka-configs", "--bootstrap-server", n.Addr, "--broker-logger", "1",
		"--alter", "--add-config", "root=DEBUG"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n.WaitLine(t, `log level changed.*DEBUG`, time.Minute)
	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	type change = kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, c := range []struct {
		change       change
		validateOnly bool
		code         int16
		level        string
	}{
		{change{Name: "root", Value: new("debug")}, false, 40, "DEBUG"},
		{change{Name: "kafka.server", Value: new("WARN")}, false, 40, "DEBUG"},
		{change{Name: "root", Op: kmsg.IncrementalAlterConfigOpDelete}, false, 42, "DEBUG"},
		{change{Name: "root", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("WARN")}, false, 42, "DEBUG"},
		{change{Name: "root"}, false, 42, "DEBUG"},
		{change{Name: "root", Value: new("WARN")}, true, 0, "DEBUG"},
		{change{Name: "root", Value: new("WARN")}, false, 0, "WARN"},
	} {
		const logger = kmsg.ConfigResourceTypeBrokerLogger
		altered, err := (&kmsg.IncrementalAlterConfigsRequest{
			ValidateOnly: c.validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{
				{ResourceType: logger, ResourceName: "1", Configs: []change{c.change}},
			},
		}).RequestWith(e2e.Within(t), cl)
		if err != nil {
			t.Fatal(err)
		}
		described, err := (&kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: logger, ResourceName: "1"}},
		}).RequestWith(e2e.Within(t), cl)
		if err != nil {
			t.Fatal(err)
		}
		code, level := altered.Resources[0].ErrorCode, *described.Resources[0].Configs[0].Value
		if code != c.code || level != c.level {
			t.Errorf("%+v: error code %d, level %s", c, code, level)
		}
	}
}
