//go:build e2e

package links

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// recoveryLimit is how long links, commands and the REST proxy may wait for a node that has stopped without closing its connections.
const recoveryLimit = 10 * time.Second

// The frozen node leads the partitions, and is the first bootstrap server of the link and of the running consumer.
func TestLinksAndCommandsLeaveFrozenNode(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	cluster := e2e.StartCluster(t, 3, "--rest-proxy", "--config", chronikConfig(t))
	source := e2e.CommandLine{T: t, Addrs: cluster.Addrs()}
	living := e2e.CommandLine{T: t, Addrs: cluster.Addrs()[1:2]}
	target := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t).Addr}}
	source.Run("topic create t --partitions 1")
	source.Pipe("before\n", "topic produce t")
	source.Run("topic create posted --partitions 1")
	source.Run("cluster transfer-leader t-0 1")
	source.Run("cluster transfer-leader posted-0 1")
	if r := target.Try("", "link create l --source", cluster.Bootstrap()); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	target.Run("link status l --wait 1m")
	follow := func(name string, c e2e.CommandLine, line string) *e2e.Process {
		p := e2e.Start(t, name, t.TempDir(), nil, e2e.Binary(t), c.Args(line)...)
		p.WaitLine(t, "before", deadline)
		return p
	}
	readers := []*e2e.Process{follow("mirror", target, "topic consume t --from-beginning"),
		follow("consumer", source, "topic consume t --from-beginning"),
		follow("member", source, "topic consume t --from-beginning --group g")}

	cluster.Nodes[0].Signal(syscall.SIGSTOP)
	defer cluster.Nodes[0].Signal(syscall.SIGCONT)
	frozen := time.Now()
	var all sync.WaitGroup
	inTime := func(what string, run func() error) {
		all.Go(func() {
			err := run()
			took := time.Since(frozen).Round(time.Millisecond)
			t.Logf("%s: %v", what, took)
			if err != nil || took > recoveryLimit {
				t.Errorf("%s: %v after %v", what, err, took)
			}
		})
	}
	for _, line := range []string{"topic produce t", "topic consume t --to-end", "group list", "group describe g", "cluster status"} {
		inTime(line, func() error {
			if r := living.Try("after\n", line); r.Code != 0 {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
	inTime("REST proxy", func() error {
		resp, err := http.Post("http://"+cluster.Nodes[1].MetricsAddr()+"/rest/topics/posted", "application/vnd.kafka.json.v2+json",
			strings.NewReader(`{"records":[{"value":1}]}`))
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		body, err := io.ReadAll(resp.Body)
		if !strings.Contains(string(body), `"offset":0`) {
			return fmt.Errorf("%s: %s", resp.Status, body)
		}
		return err
	})
	for _, p := range readers {
		inTime(p.Name, func() error {
			_, err := p.Await("after", time.Minute)
			return err
		})
	}
	all.Wait()
	for _, c := range []e2e.CommandLine{living, target} {
		if got := strings.Fields(c.Run("topic consume t --to-end")); !slices.Equal(got, []string{"before", "after"}) {
			t.Errorf("%v has the records %q", c.Addrs, got)
		}
	}
}
