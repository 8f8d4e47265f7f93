//go:build e2e

package clients

import (
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestApacheKafkaRuns checks that the Apache Kafka broker for comparisons starts, and that its own tools can
// use it.
func TestApacheKafkaRuns(t *testing.T) {
	suite.Require(t, suite.Extended)
	k := e2e.StartKafka(t, "512m")
	out, err := e2e.Java(t, time.Minute, "", "kafka-topics", "--bootstrap-server", k.Addr, "--create", "--topic", "yardstick", "--partitions", "3")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
