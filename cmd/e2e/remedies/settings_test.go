package remedies

import "chronik/actors/health/remedy"

func differentSettings(s *site) {
	s.ok("cluster config set --node 2 log.retention.bytes=1")
	s.obey("1 on node 2 (dynamic)", remedy.UnsetNodeConfig)

	s.ok("cluster config set autopilot.mode=off")
	s.add(4, "--join", s.peer)
	s.awaitNode(4)
	s.ok("cluster config set --node 4 log.retention.ms=-1")
	s.ok("cluster remove-node 4 --yes")
	s.forget(4)
	s.obey("inherited from removed nodes", remedy.ConfirmExpiry)
}
