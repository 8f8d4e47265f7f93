//go:build e2e

package wire

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCaptureGoldens plays the scenarios against Apache Kafka and records its responses. It runs only with
// CHRONIK_CAPTURE=all or the name of an area. The stored responses are always Kafka's, never Chronik's.
func TestCaptureGoldens(t *testing.T) {
	suite.Require(t, suite.Extended)
	asked := os.Getenv("CHRONIK_CAPTURE")
	if asked == "" {
		t.Skip("set CHRONIK_CAPTURE=all, or an area of testdata/wire, to record Apache Kafka's answers anew")
	}
	all := areas(t)
	if asked != "all" && !slices.Contains(all, asked) {
		t.Fatalf("no area %s in testdata/wire; there are %v", asked, all)
	}
	for _, area := range all {
		if asked == "all" || asked == area {
			t.Run(area, func(t *testing.T) { capture(t, area) })
		}
	}
}

func capture(t *testing.T, area string) {
	e2e.Compile(t, "TelemetryReceiver")
	k := e2e.StartKafka(t, "512m", append(configsOf(t, area), propertiesOf(t, area+".kafka")...)...) // what only Apache Kafka needs, too
	host, port, _ := net.SplitHostPort(k.Addr)
	java := filepath.Join(e2e.Root(), "testdata", "java", "GoldenCapture.java")
	out, err := e2e.Run(t, 5*time.Minute, "", "java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", e2e.Classpath(t)+string(os.PathListSeparator)+e2e.Classes, java, host, port,
		wire(area+".json"), wire(area+golden))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
