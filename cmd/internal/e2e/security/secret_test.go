//go:build e2e

package security

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func awaitReady(t *testing.T, nodes ...*e2e.Node) {
	t.Helper()
	for _, n := range nodes {
		e2e.Eventually(t, time.Minute, fmt.Sprint("node ", n.ID, " to be ready"), func() error {
			text, err := n.Get("/readyz")
			if err == nil && !strings.HasPrefix(text, "ready") {
				return errors.New(text)
			}
			return err
		})
	}
}

// awaitAdmin repeats a command of the administrator until its output has a text.
func awaitAdmin(s *e2e.Securing, want, line string) {
	s.T.Helper()
	e2e.Eventually(s.T, time.Minute, line+" to print "+want, func() error {
		out, _ := e2e.Run(s.T, time.Minute, "", e2e.Binary(s.T), s.AsAdmin(strings.Fields(line)...)...)
		if !strings.Contains(out, want) {
			return errors.New(out)
		}
		return nil
	})
}

// giveSecret starts a stopped node with its usual command, does what its log says, and then restarts it as usual.
func giveSecret(s *e2e.Securing, n *e2e.Node) {
	t, usual := s.T, n.Env
	t.Helper()
	_, err := os.Stat(n.Dir)
	n.Launch(t)
	if line := n.WaitLine(t, `cluster\.secret`, time.Minute); !strings.Contains(line, remedy.GiveSecret.Action) {
		t.Fatal(line)
	}
	for _, n.Env = range [][]string{append(slices.Clone(usual), "CHRONIK_CLUSTER_SECRET="+s.Read("cluster.secret")), usual} {
		n.Kill()
		n.Restart(t)
		n.RolledBack = err == nil // a directory that exists may be a copy
		awaitReady(t, n)
	}
}

func loseDisk(t *testing.T, n *e2e.Node) {
	t.Helper()
	n.Kill()
	must(t, os.RemoveAll(n.Dir))
}

func writeRecord(s *e2e.Securing, value string) {
	s.T.Helper()
	e2e.MustRun(s.T, value+"\n", e2e.Binary(s.T), s.AsAdmin("topic", "produce", "t")...)
}

// TestSecuredNodesComeBack follows the manual for each way in which a node loses its data or its secret.
func TestSecuredNodesComeBack(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "t", 1, 3, nil)
	first := c.Nodes[0]
	second := c.Nodes[1]
	third := c.Nodes[2]
	unsecured := filepath.Join(t.TempDir(), "copy")
	second.Stopped(t)
	e2e.MustRun(t, "", "cp", "-a", second.Dir, unsecured)
	second.Restart(t)
	s, written := newSecuring(t, c.Bootstrap()), ""
	s.Succeeds("The cluster is secured", "--finish", "--force")
	settle := func(value string) {
		t.Helper()
		for _, n := range c.Nodes {
			awaitReady(t, n)
			e2e.WantNoPlaintext(t, n)
			awaitAdmin(s, "yes", fmt.Sprint("cluster can-stop ", n.ID))
		}
		writeRecord(s, value)
		written += value + "\n"
		awaitAdmin(s, written, "topic consume t --to-end")
	}
	settle("secured")

	loseDisk(t, third) // the others dial it, so no refusal tells it what is wrong
	awaitAdmin(s, remedy.GiveSecret.Name, "cluster doctor -o json")
	giveSecret(s, third)
	settle("replaced")

	loseDisk(t, second)
	must(t, os.Rename(unsecured, second.Dir))
	giveSecret(s, second)
	settle("rolled back")

	third.Stopped(t)
	must(t, os.RemoveAll(filepath.Join(third.Dir, "wal")))
	e2e.MustRun(t, "", e2e.Binary(t), "repair", third.Dir, "--accept-data-loss", "--accept-unsecured")
	third.Restart(t)
	settle("repaired")

	c.StopAll(t)
	e2e.MustRun(t, "", e2e.Binary(t), "recover", third.Dir, "--accept-data-loss")
	must(t, os.Remove(filepath.Join(third.Dir, "security.json")))
	giveSecret(s, third)
	for _, n := range []*e2e.Node{first, second} {
		loseDisk(t, n)
		giveSecret(s, n)
	}
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("cluster", "set-replication-factor", "--all", "3")...)
	settle("recovered")

	loseDisk(t, first)
	at := slices.Index(first.Args, "--peers") // as if it had founded the cluster alone
	first.Args = slices.Delete(first.Args, at, at+2)
	giveSecret(s, first)
	settle("founder replaced")
	awaitAdmin(s, remedy.GiveSecret.Action, "cluster add-node")
}
