//go:build e2e

package remedies

import "chronik/actors/node/health/remedy"

func differentSettings(s *site) {
	s.ok("cluster config set --node 2 log.retention.bytes=1")
	s.obey("1 on node 2 (dynamic)", remedy.UnsetNodeConfig)

	s.ok("cluster config set autopilot.mode=off")
	s.add(4, "--join", s.peer)
	s.awaitNode(4)
	s.awaitListed(4)
	s.ok("cluster config set --node 4 log.retention.ms=-1")
	s.ok("cluster remove-node 4 --yes")
	s.forget(4)
	if r := s.try("", "cluster confirm bogus --yes"); r.Code == 0 {
		s.Errorf("an unknown setting was accepted: %+v", r)
	}
	s.ok("topic create aged")
	// In one batch, the new record would keep the old one's segment.
	for _, record := range []string{`{"value":"old","timestamp":1000}`, `{"value":"new"}`} {
		s.succeeded("produce", s.try(record+"\n", "topic produce aged --json"))
	}
	s.advised("inherited from removed nodes", remedy.ConfirmExpiry)
	s.contains(s.try("", "cluster confirm log.retention.ms").Stderr, "add --yes")
	plan := s.ok("cluster confirm log.retention.hours --dry-run")
	s.contains(plan, "log.retention.ms changes from -1 to 604800000")
	s.contains(plan, "topic aged: 1 record (")
	s.obey("inherited from removed nodes", remedy.ConfirmExpiry)
}
