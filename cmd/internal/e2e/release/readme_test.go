//go:build e2e

package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/netio"
	"chronik/cmd/internal/e2e"
)

// TestREADMECluster checks that the three commands in the README form a cluster, started from one directory.
// Only the ports are replaced by free ones.
func TestREADMECluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	commands := threeCommands(t)
	dir, programs := t.TempDir(), t.TempDir()
	if err := os.Symlink(e2e.Binary(t), filepath.Join(programs, "chronik-server")); err != nil {
		t.Fatal(err)
	}
	c := &e2e.Cluster{}
	for i, line := range commands {
		port := regexp.MustCompile(`--kafka-port (\d+)`).FindStringSubmatch(line)
		if port == nil {
			t.Fatalf("no --kafka-port in %q", line)
		}
		n := &e2e.Node{ID: i + 1, Addr: "localhost:" + port[1], Dir: filepath.Join(dir, "data", fmt.Sprintf("node-%d", i+1))}
		n.Process = e2e.Start(t, fmt.Sprintf("chronik-%d", n.ID), dir, []string{"PATH=" + programs + ":" + os.Getenv("PATH")}, "sh", "-c", "exec "+line)
		c.Nodes = append(c.Nodes, n)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 60*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "greetings", 1, 3, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cl := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic("greetings"))
	defer cl.Close()
	if err := cl.ProduceSync(ctx, kgo.StringRecord("hello")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if all := e2e.ReadAll(t, c.Addrs(), "greetings"); len(all) != 1 || all[0].Value != "hello" {
		t.Fatalf("%+v", all)
	}
	c.AwaitInSync(t, "greetings")
	c.StopAll(t)
	c.SameOnDisk(t, "greetings-0")
}

// threeCommands are those of the README, each port replaced by the same free one wherever it stands.
func threeCommands(t *testing.T) []string {
	t.Helper()
	commands := readmeCluster(t)
	var ports []int
	e2e.Eventually(t, 20*time.Second, "free ports, also for metrics", func() error {
		ports = e2e.FreePorts(t, 6)
		for _, p := range ports { // by default /metrics is 4000 above Kafka's
			if slices.Contains(ports, p+4000) {
				return fmt.Errorf("port %d is needed twice", p+4000)
			}
			l, err := netio.ListenTCP(fmt.Sprintf(":%d", p+4000))
			if err != nil {
				return err
			}
			l.Close()
		}
		return nil
	})
	others := map[string]string{}
	for i, line := range commands {
		commands[i] = regexp.MustCompile(`\b9\d{3}\b`).ReplaceAllStringFunc(line, func(was string) string {
			if others[was] == "" {
				if len(ports) == len(others) {
					t.Fatalf("more than %d ports in\n%s", len(ports), commands)
				}
				others[was] = fmt.Sprint(ports[len(others)])
			}
			return others[was]
		})
	}
	return commands
}
