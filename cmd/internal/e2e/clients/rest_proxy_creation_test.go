//go:build e2e

package clients

import (
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestRESTProxyAwaitsASlowCreation(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--rest-proxy", "--enable-fault-injection")
	e2e.CreateTopic(t, []string{n.Addr}, "first", 1, 1, nil) // so that the drill does not delay the election
	e2e.MustRun(t, "", e2e.Binary(t), "fault", "add", "slow-volume", "--requests", "3000", "--bytes", "125000000",
		"--delay", "150ms", "--for", "1m", "--metrics-server", n.MetricsAddr())
	restAt(t, n).post("/topics/t", restJSON, restOne, "200 ", `"offset":0,`)
}
