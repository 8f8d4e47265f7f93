package remedies

import (
	"fmt"
	"strings"

	"chronik/actors/health/remedy"
	"chronik/cmd/e2e"
)

// expectCopying makes the final check wait for new records of the source.
func (s *site) expectCopying() {
	s.source.write("kept", 3)
	s.records["kept"] = s.source.records["kept"]
}

func pausedLink(s *site) {
	s.ok("link pause dr")
	s.obey("is paused", remedy.ResumeLink)
	s.expectCopying()
}

func deletedLink(s *site) {
	s.ok("link delete dr")
	s.obey("have no link", remedy.CreateLink, "ADDRESS", s.source.Addrs[0])
	s.expectCopying()
}

func movedSource(s *site) {
	n, port := s.source.nodes[1], fmt.Sprint(e2e.FreePorts(s, 1)[0])
	n.Stopped(s)
	n.Args = append(withoutOption(n.Args, "--kafka-port"), "--kafka-port", port)
	n.Restart(s)
	s.source.Addrs = []string{"localhost:" + port}
	s.obey("cannot use its source", remedy.UpdateLink, "ADDRESS", s.source.Addrs[0])
	s.expectCopying()
}

func lostSource(s *site) {
	s.source.nodes[1].Kill()
	s.ok("link delete dr")
	s.obey("have no link", remedy.ForcePromotion)
	s.write("kept", 3)
}

// stoppedMirror deletes a topic at the source whose name, as a pattern, would also match the topic kept.
func stoppedMirror(s *site) {
	const topic = "k.pt"
	s.source.createOn(topic, 1, 1)
	s.records[topic] = s.source.records[topic]
	s.checkRecords()
	s.source.ok("topic delete --yes", topic)
	s.obey("has stopped", remedy.KeepMirror)
	s.write(topic, 1)
	s.expectCopying()
}

// readOnlyMirror takes the steps that refused writers are told. A node's refusals have no connection options.
func readOnlyMirror(s *site) {
	run := func(row remedy.Safe, options ...string) {
		s.ok(strings.Join(row.With("dr").WithOptions(options...).Command, " "))
	}
	if r := s.try("x\n", "topic produce kept"); r.Code == 0 {
		s.Fatal("the mirror accepts writes")
	}
	run(remedy.ForwardWrites)
	s.write("kept", 3)
	run(remedy.Promote, "--yes")
	run(remedy.DeleteLink)
	s.write("kept", 3)
}
