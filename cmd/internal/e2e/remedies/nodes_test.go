//go:build e2e

package remedies

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"chronik/actors/node/health/remedy"
)

func stoppedNode(s *site) {
	s.nodes[3].Kill()
	s.obey("node 3 is down", remedy.StartNode)
}

func deadDisk(s *site) {
	s.ok("cluster maintenance on 3")
	replaceDisk(s, 3)
	s.obey("node 3: it is in maintenance", remedy.EndMaintenance) // so that has outlasted the disk
}

func deadControllerDisk(s *site) { replaceDisk(s, 13) }

func replaceDisk(s *site, id int) {
	s.nodes[id].Kill()
	step := s.advised(fmt.Sprint("node ", id, " is down"), remedy.ReplaceDisk)
	s.notAdvised(remedy.RemoveDeadNode, remedy.DeclareDiskLost, remedy.ElectUnclean)
	s.act(step)
}

// forget stops a node that is no longer a member.
func (s *site) forget(id int) {
	n := s.nodes[id]
	n.Kill()
	s.Addrs = slices.DeleteFunc(s.Addrs, func(addr string) bool { return addr == n.Addr })
	delete(s.nodes, id)
}

// removeByForce insists on the removal of a dead node, and returns the refusal that names the command.
func removeByForce(s *site, id int) string {
	s.forget(id)
	s.advised(fmt.Sprint("node ", id, " is down"), remedy.ReplaceDisk)
	refusal := s.try("", fmt.Sprint("cluster remove-node ", id)).Stderr
	s.follow(refusal, remedy.RemoveDeadNode)
	return refusal
}

func forcedRemoval(s *site) {
	s.contains(removeByForce(s, 3), "would lower redundancy")
	s.contains(s.obey("only two brokers are left", remedy.AddNode), "--join")
	s.add(4, "--join", s.peer)
	s.awaitNode(4)
	s.advised("kept", remedy.SetReplicas)
	for _, command := range regexp.MustCompile("`.*?`").FindAllString(s.lastAdvice, -1) {
		s.follow(command, remedy.SetReplicas)
	}
	s.chosen.replicas = nil
}

func forcedControllerRemoval(s *site) {
	removeByForce(s, 13)
	s.obey("only two metadata voters", remedy.AddNode)
	s.add(14, "--join", s.peer)
}

// smallByChoice drains one of three nodes, which is no finding.
func smallByChoice(s *site) {
	s.ok("cluster set-replication-factor --all 2")
	s.ok("cluster remove-node 3 --yes")
	s.forget(3)
	s.notAdvised(remedy.AddNode)
	s.chosen.replicas, s.chosen.factors = nil, []int{2, 2, 2}
}

func maintenance(s *site) {
	s.ok("topic create wide --partitions 60")
	s.ok("cluster maintenance on 3")
	s.notAdvised(remedy.Rebalance)
	s.ok("topic delete wide --yes")
	s.obey("in maintenance", remedy.EndMaintenance)
}

func deadInMaintenance(s *site) {
	s.add(4, "--join", s.peer)
	s.awaitNode(4)
	s.ok("cluster config set autopilot.dead.node.timeout.ms=1000 autopilot.settle.ms=1000")
	s.ok("cluster maintenance on 3")
	s.forget(3)
	s.obey("it is in maintenance, so", remedy.EndMaintenance)
	s.obey("node 3 is dead", remedy.EnableHealing)
	s.obey("not yet rebuilt: 0", remedy.RemoveDeadNode)
	s.chosen.replicas = nil
}

// backToStandalone starts a member without raft-cluster, and does what its refusal lists.
func backToStandalone(s *site) {
	n := s.nodes[1]
	n.Stopped(s)
	standalone := withoutOption(slices.Clone(n.Args[:slices.Index(n.Args, "raft-cluster")]), "--restore-from")
	for slices.Contains(standalone, "--override") {
		standalone = withoutOption(standalone, "--override")
	}
	refusal := s.refusedStart(standalone)
	s.obey("node 1 is down", remedy.StartNode)
	if s.nodes[11] != nil {
		s.contains(refusal, "start it with its former process.roles")
		return
	}
	s.contains(refusal, remedy.RemoveNode.With("2").Line())
	s.contains(refusal, remedy.SetAllReplicas.With("1").Line())
	s.Addrs = s.Addrs[:1]
	for line := range strings.Lines(refusal) {
		if command, ok := strings.CutPrefix(line, "  chronik-server cluster "); ok {
			s.ok("cluster " + command)
		}
	}
	for id := range s.nodes {
		if id != 1 {
			s.forget(id)
		}
	}
	n.Stopped(s)
	n.Args = standalone
	n.Restart(s)
	s.chosen.replicas, s.chosen.factors = nil, []int{1, 1, 1}
}
