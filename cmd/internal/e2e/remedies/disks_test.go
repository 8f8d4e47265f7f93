//go:build e2e

package remedies

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
)

func refusedDirectory(s *site) {
	n := s.nodes[1]
	n.Stopped(s)
	s.Must(os.Remove(filepath.Join(n.Dir, "format.json")))
	preview := s.follow(s.refusedStart(n.Args), remedy.PreviewRepair)
	s.follow(preview, remedy.Repair)
	n.Restart(s)
	s.obey("no longer uses", remedy.MoveSetAside)
}

// corruptOnlyReplica destroys the second of three batches.
func corruptOnlyReplica(s *site) {
	n := s.nodes[1]
	s.createOn("single", 1, 1)
	s.succeeded("produce", s.try("a-doomed-record\n", "topic produce single"))
	s.write("single", 1)
	n.Stopped(s)
	s.overwrite(n.Dir, "a-doomed-record")
	verdict := s.Exec("", e2e.Binary(s), "verify-log", n.Dir)
	report := s.follow(s.follow(verdict.Stderr, remedy.PreviewRepair), remedy.Repair)
	if len(s.nodes) == 1 {
		n.Restart(s)
		s.contains(s.obey("a repair has given up data", remedy.CountExpiring), "no records expire")
		s.notAdvised(remedy.MoveSetAside, remedy.AcknowledgeLoss)
		s.obey("a repair has given up data", remedy.ResumeRetention)
		s.obey("no longer uses", remedy.MoveSetAside)
		return
	}
	// A member with a corrupt log rejoins as a new one.
	exported := s.follow(report, remedy.Export)
	n.Launch(s)
	option := regexp.MustCompile(`--lost-directory \w+`)
	n.Args = append(n.Args, strings.Fields(option.FindString(n.WaitLine(s, option.String(), time.Minute)))...)
	n.Kill()
	n.Restart(s)
	s.obey("single-0", remedy.ElectUnclean)
	s.contains(report, remedy.Import.With().String())
	s.succeeded("import", s.try(exported, strings.Join(remedy.Import.With("single", "0").Command, " ")))
	s.obey("takes offline: single", remedy.SetReplicas)
	s.obey("a repair has given up data", remedy.AcknowledgeLoss)
	s.obey("set-aside-", remedy.MoveSetAside)
	s.obey("rolled-back-", remedy.MoveSetAside)
}

// overwrite zeroes a text in all files below a directory.
func (s *site) overwrite(dir, text string) {
	s.Must(filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		if err != nil || !bytes.Contains(content, []byte(text)) {
			return err
		}
		return os.WriteFile(name, bytes.ReplaceAll(content, []byte(text), make([]byte, len(text))), 0o600)
	}))
}

// fullDisk checks that the advised command deletes nothing. TestFullDiskRemedies frees a real disk.
func fullDisk(s *site) {
	fault := func(args ...string) {
		e2e.MustRun(s.T, "", e2e.Binary(s), append(args, "--metrics-server", s.nodes[1].MetricsAddr())...)
	}
	s.ok("topic create large")
	s.write("large", 1)
	s.ok("topic create probe")
	fault("fault", "add", "fill-disk", "--for", "10m")
	s.try("x\n", "topic produce probe --timeout 2s") // the node notices when it writes
	s.contains(s.obey("the disk is full", remedy.PreviewTrim, "TOPIC", "large"), "10")
	fault("fault", "clear")
}
