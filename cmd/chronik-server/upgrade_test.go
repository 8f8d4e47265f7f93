package main

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/inprocess"
)

func TestUpgradeDoesNotWaitForAVacatedNode(t *testing.T) {
	suite.Require(t, suite.Extended)
	version := cluster.FeatureOf(cluster.ChronikVersion)
	t.Cleanup(func() { version.Max = int16(cluster.MaxLevel) })
	version.Max = int16(cluster.Level5)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 4, Configs: map[string]string{"autopilot.mode": "off"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	s := linkSide{t, c.Addrs()[0]}
	for id := 4; id > 0; id-- {
		s.must(c.StopNode(id))
	}

	// Node 4 is not upgraded. The others start together, since each waits for a quorum.
	version.Max = int16(cluster.MaxLevel)
	var restarts sync.WaitGroup
	errs := make([]error, 3)
	for i := range errs {
		restarts.Go(func() { errs[i] = c.Restart(i + 1) })
	}
	restarts.Wait()
	s.must(errors.Join(errs...))
	for _, addr := range c.Addrs()[:3] {
		s.await("cluster upgrade --dry-run", addr)
	}
	s.fails("cluster upgrade --yes", "unreachable nodes: 4")

	s.ok("cluster config set autopilot.mode=heal autopilot.dead.node.timeout.ms=1000")
	s.await("cluster upgrade --dry-run", fmt.Sprint("can be raised to ", cluster.MaxLevel))
	s.warnings("cluster upgrade --yes", "node 4 is dead and has no replicas")
	s.ok("cluster upgrade", fmt.Sprint("cluster feature level: ", cluster.MaxLevel))
}
