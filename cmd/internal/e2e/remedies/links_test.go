//go:build e2e

package remedies

import (
	"fmt"
	"strings"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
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

// stoppedMirror lets records expire in a topic whose name, as a pattern, would also match the topic kept.
func stoppedMirror(s *site) {
	const topic = "k.pt"
	s.source.createOn(topic, 1, 1)
	s.records[topic] = s.source.records[topic]
	s.checkRecords()
	s.ok("link pause dr")
	s.source.write(topic, 1)
	s.source.ok("topic trim --all --yes", topic)
	s.ok("link resume dr")
	s.obey("has stopped", remedy.KeepMirror)
	s.source.ok("topic delete --yes", topic)
	s.write(topic, 1)
	s.expectCopying()
}

func orphanedMirrors(s *site) {
	s.strict = true
	for _, topic := range []string{"needed", "unneeded"} {
		s.source.createOn(topic, 1, 1)
		s.records[topic] = s.source.records[topic]
	}
	s.checkRecords()
	s.source.ok("topic delete --yes unneeded")
	s.source.ok("topic delete --yes needed")
	s.obey("at the source: needed", remedy.KeepMirror, "PATTERN", "needed")
	s.obey("at the source: unneeded", remedy.PruneOrphans)
	delete(s.records, "unneeded")
	s.write("needed", 1)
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

// drill runs an application on the standby, while the source goes on.
func drill(s *site) {
	s.ok("link promote dr --force --no-fence --yes")
	s.succeeded("a write", s.try("drill\n", "topic produce kept"))
	s.ok("topic consume kept --group app --from-beginning --max 31")
	s.expectCopying()
	s.source.ok("topic consume kept --group app --from-beginning --max 60")
	s.obey("for a drill", remedy.EndDrill)
	s.chosen.replicas = nil
	s.ok("link status dr --wait 1m")
	if g := decoded[admin.GroupDescription](s, "group describe app"); g.Lag != 0 || len(g.Offsets) != 3 {
		s.Errorf("the group did not get the source's offsets: %+v", g)
	}
}

func groupUsedOnStandby(s *site) {
	s.ok("group reset app --topic kept --to-offset 1 --yes")
	s.source.ok("group reset app --topic kept --to-offset 7 --yes")
	s.advised("behind its offsets", remedy.RecopyGroup)
	if r := s.try("", "link promote dr --yes"); r.Code != 1 || !strings.Contains(r.Stderr, "--accept group:app") {
		s.Fatalf("%+v", r)
	}
	s.obey("behind its offsets", remedy.CopyOffsets)
	s.contains(s.ok("group describe app -o json"), `"offset": 7`)
	s.source.ok("group reset app --topic kept --to-offset 9 --yes")
	s.obey("behind its offsets", remedy.RecopyGroup)
	s.ok("link status dr --wait 1m")
	s.contains(s.ok("group describe app -o json"), `"offset": 9`)
}

// takeName gives both clusters another topic of one name. The source's has a second batch.
func takeName(s *site) {
	s.ok("topic create taken --partitions 1")
	s.write("taken", 1)
	s.source.createOn("taken", 1, 1)
	s.source.write("taken", 1)
}

func excludedTopic(s *site) {
	takeName(s)
	s.obey("taken is not mirrored", remedy.ExcludeTopics)
}

func demotedTopic(s *site) {
	takeName(s)
	s.obey("taken is not mirrored", remedy.Demote)
	s.records["taken.diverged-1"], s.records["taken"] = s.records["taken"], s.source.records["taken"]
	s.checkRecords()
	s.ok("topic delete taken.diverged-1 --yes")
	delete(s.records, "taken.diverged-1")
}
