//go:build e2e

package remedies

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
	"chronik/wal"
	"chronik/wal/vfs"
)

// loseVoters loses all controllers, or else the nodes 2 and 3. It stops node 1, and returns doctor's last advice.
func (s *site) loseVoters() (lost []int, advice string) {
	lost = []int{2, 3}
	if s.nodes[11] != nil {
		lost = []int{11, 12, 13}
	}
	for _, id := range lost {
		s.nodes[id].Kill()
		s.Must(os.RemoveAll(s.nodes[id].Dir))
	}
	s.advised("cannot be changed", remedy.RecoverQuorum)
	s.nodes[1].Kill()
	return lost, s.lastAdvice
}

func lostQuorum(s *site) {
	lost, advice := s.loseVoters()
	s.contains(advice, "raises a feature level")
	dir := []string{"DIR", "'" + s.nodes[1].Dir + "'"}
	s.contains(s.follow(advice, remedy.PreviewRecover, dir...), "--keep-members")
	s.follow(advice, remedy.RecoverQuorum, dir...)
	s.nodes[1].Launch(s)
	s.awaitNode(1)
	if s.nodes[11] != nil {
		for _, id := range lost {
			s.nodes[id].Launch(s)
		}
		return
	}
	s.obey("node 2 is down", remedy.ReplaceDisk)
	s.obey("node 3 is down", remedy.DeclareDiskLost)
	s.obey("kept-0", remedy.ElectUnclean)
}

func lastSurvivor(s *site) {
	s.loseVoters()
	for id := range s.nodes {
		if id != 1 {
			s.nodes[id].Damaged = true // it may have no directory to verify
			s.forget(id)
		}
	}
	s.offline(remedy.Recover.Losing("nothing", s.nodes[1].Dir))
	s.nodes[1].Launch(s)
	s.awaitNode(1)
	s.chosen.replicas, s.chosen.factors = nil, []int{1, 1, 1}
}

func (s *site) offline(step remedy.Remedy) {
	s.succeeded(step.String(), s.Exec("", e2e.Binary(s), step.Command...))
}

// forgetTopic restarts the cluster with metadata that lack a topic, and remember only later deletions.
func (s *site) forgetTopic(name string) {
	for _, n := range s.nodes {
		n.Stopped(s)
	}
	dir := s.nodes[1].Dir
	s.offline(remedy.RecoverQuorum.With(dir)) // for a snapshot that the others take over
	snapshot, err := metadata.Load(vfs.OS{}, dir)
	s.Must(err)
	var fields map[string]json.RawMessage
	s.Must(json.Unmarshal(snapshot, &fields))
	var topics []map[string]json.RawMessage
	s.Must(json.Unmarshal(fields["Topics"], &topics))
	encode := func(v any) []byte {
		b, err := json.Marshal(v)
		s.Must(err)
		return b
	}
	fields["Topics"] = encode(slices.DeleteFunc(topics, func(t map[string]json.RawMessage) bool {
		return string(t["Name"]) == fmt.Sprintf("%q", name)
	}))
	fields["DeletedTopics"] = encode(slices.Repeat([]string{"later"}, 10_000))
	s.Must(metadata.Store(vfs.OS{}, dir, encode(fields)))
	for _, n := range s.nodes {
		n.Launch(s)
	}
	s.awaitReady()
}

func strayReplicas(s *site) {
	s.ok("topic create found --partitions 2")
	s.write("found", 2)
	s.forgetTopic("found")
	s.obey("stray replica of found-0", remedy.AdoptStrays)
	s.write("found", 2)
}

// strayMirror loses a mirror that its link no longer selects. It comes back as a topic of the standby's own.
func strayMirror(s *site) {
	s.mirror("found")
	s.ok("link pause dr")
	s.forgetTopic("found")
	s.obey("stray replica of found-0", remedy.AdoptStrays)
	s.checkRecords()
	s.write("found", 1)
	s.ok("link update dr --topics kept")
	s.ok("link resume dr")
}

// recopiedMirror loses a mirror, which its link then copies again.
func recopiedMirror(s *site) {
	s.mirror("found")
	s.forgetTopic("found")
	s.checkRecords()
	adopt := strings.Join(s.advised("stray replica of found-0", remedy.AdoptStrays).Command[:3], " ")
	s.contains(s.try("", adopt).Stderr, "--as")
	s.ok(adopt + " --as former")
	s.records["former"] = slices.Clone(s.records["found"])
	s.checkRecords()
	s.succeeded("produce", s.try("value-of-own\n", "topic produce former"))
	s.records["former"] = append(s.records["former"], "value-of-own")
	s.source.write("found", 1)
	s.records["found"] = s.source.records["found"]
}

func (s *site) mirror(topic string) {
	s.source.createOn(topic, 1, 1)
	s.records[topic] = s.source.records[topic]
	s.checkRecords()
}

// pausedRetention has a repair's report outlast its node's disk.
func pausedRetention(s *site) {
	n := s.nodes[3]
	n.Stopped(s)
	dir := filepath.Join(n.Dir, wal.AsidePrefix+"1")
	s.Must(os.Mkdir(dir, 0o700))
	s.Must(os.WriteFile(filepath.Join(dir, wal.LossReportName), []byte(wal.RetentionPausedLine), 0o600))
	n.Launch(s)
	s.advised("a repair of node 3", remedy.ResumeRetention)
	s.ok("topic create aged")
	s.succeeded("produce", s.try(`{"value":"old","timestamp":1000}`+"\n", "topic produce aged --json"))
	s.contains(s.obey("a repair of node 3", remedy.CountExpiring), "topic aged: 1 record (")
	s.notAdvised(remedy.MoveSetAside, remedy.AcknowledgeLoss)
	replaceDisk(s, 3)
	s.advised("repair of a former node", remedy.ConfirmExpiry)
	s.contains(s.ok("cluster health"), "warning: retention and compaction are paused")
	s.contains(s.ok("cluster health -o json"), `"expiry_problem"`)
	s.contains(s.ok("cluster confirm configs --dry-run"), "topic aged: 1 record (")
	s.obey("repair of a former node", remedy.ConfirmExpiry)
}
