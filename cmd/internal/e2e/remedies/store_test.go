//go:build e2e

package remedies

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
)

// useStore gives the cluster an object store, unless it has one, and returns its directory.
func (s *site) useStore() string {
	s.ok("cluster config set object.store.sweep.interval.ms=300")
	if i := slices.Index(s.flags, "--object-store"); i >= 0 {
		return strings.TrimPrefix(s.flags[i+1], "file://")
	}
	dir, key := s.TempDir(), filepath.Join(s.TempDir(), "key")
	s.Must(os.WriteFile(key, []byte(strings.Repeat("key", 16)), 0o600))
	for _, n := range s.nodes {
		n.Kill()
		n.Args = append([]string{"--object-store", "file://" + dir, "--override", "backup.encryption.key.file=" + key}, n.Args...)
		n.Launch(s)
	}
	s.awaitReady()
	s.awaitHealthy()
	return dir
}

func (s *site) files(pattern string) []string {
	names, err := filepath.Glob(pattern)
	s.Must(err)
	return names
}

// tierAway moves the records of a topic's only partition to the store, and returns their object.
func (s *site) tierAway(store, topic string) (object string) {
	s.ok("topic alter --config remote.storage.enable=true --config local.retention.bytes=0", topic)
	var login []kgo.Opt
	if s.security != nil {
		login = s.security.Login("admin")
	}
	offsets := kadm.NewClient(s.Client(login...))
	s.eventually("the local copy to go", func() error {
		objects := s.files(store + "/segments/*/*/*/0*")
		starts, err := offsets.ListLocalLogStartOffsets(e2e.Within(s.T), topic)
		if start := starts[topic][0].Offset; len(objects) != 1 || start <= 0 {
			return fmt.Errorf("objects %v, local start %d: %v", objects, start, err)
		}
		object = objects[0]
		return nil
	})
	return object
}

func lostObject(s *site) {
	store := s.useStore()
	s.ok("topic create tiered --partitions 1")
	s.write("tiered", 1)
	object := s.tierAway(store, "tiered")
	s.write("tiered", 1)
	s.Must(os.Remove(object))
	s.contains(s.try("", "backup create").Stderr, "is partial")
	r := s.Exec("", e2e.Binary(s), "backup", "verify", "--from", "file://"+store)
	if r.Code != 1 || strings.Contains(r.Stdout+r.Stderr, "trim") {
		s.Fatalf("a verification has not seen the live partition: %+v", r)
	}
	s.obey("tiered objects of tiered-0", remedy.Trim)
	s.contains(s.lastAdvice, "(gives up offsets 0 to 9 of tiered-0)")
	s.records["tiered"] = s.records["tiered"][10:]
	s.obey("is partial", remedy.CreateBackup)
}

func lostObjectOfMirror(s *site) {
	const topic = "tiered"
	store := s.useStore()
	s.source.createOn(topic, 1, 1)
	s.records[topic] = s.source.records[topic]
	s.checkRecords()
	s.Must(os.Remove(s.tierAway(store, topic)))
	s.obey("tiered objects of tiered-0", remedy.CopyMirrorAgain)
}

func corruptPoint(s *site) {
	store := s.useStore()
	s.ok("backup create")
	pack, aside := s.files(store + "/backups/data/*/pack-*")[0], filepath.Join(s.TempDir(), "pack")
	lose := func() {
		s.Must(os.Rename(pack, aside))
		s.contains(s.try("", "backup verify").Stdout, filepath.Base(pack))
	}
	lose()
	s.Must(os.Rename(aside, pack))
	s.obey("missing or corrupt", remedy.VerifyBackup)
	s.awaitHealthy()
	lose()
	s.obey("missing or corrupt", remedy.CreateFullBackup)
	s.obey("missing or corrupt", remedy.DeleteBackup)
	s.ok("backup verify")
}
