//go:build e2e

package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/availability"
	"chronik/protocol/extension"
	"chronik/protocol/must"
)

// reaching returns one of three nodes, whose addresses are n:1 to n:3.
func reaching(cluster string, id int32, peers ...int32) fakeNode {
	answer := contact{ClusterID: cluster, Node: id, InContact: len(peers) > 0}
	for b := int32(1); b <= 3; b++ {
		answer.Brokers = append(answer.Brokers, admincall.BrokerContact{ID: b, Address: fmt.Sprint("n:", b),
			Reachable: b == id || slices.Contains(peers, b)})
	}
	return fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.DescribeClusterResponse); ok {
			r.UnknownTags.Set(extension.Shared.Tag, must.JSON(answer))
		}
	}}
}

// fakeNetwork has a node for each address. A dial to another address hangs, except that fake:1 speaks HTTP.
type fakeNetwork map[string]fakeNode

func (n fakeNetwork) open(t *testing.T, seeds string) *Client {
	c, kafka, err := Open(kgo.SeedBrokers(strings.Fields(seeds)...), kgo.DisableClientMetrics(),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			client, server := net.Pipe()
			switch node, ok := n[addr]; {
			case ok:
				go node.serve(t.Context(), server)
			case addr == "fake:1":
				go func() { _, _ = io.Copy(io.Discard, server) }()
				go func() { _, _ = io.WriteString(server, "HTTP/1.1 400 Bad Request") }()
			default:
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return client, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	return c
}

func TestPreferQuorum(t *testing.T) {
	alone, second := reaching("c", 1), reaching("c", 2, 3)
	for name, c := range map[string]struct {
		nodes             fakeNetwork
		seeds, want, cuts string
		warning           string
	}{
		"one seed is cut off":   {fakeNetwork{"n:1": alone, "n:2": second}, "n:1 n:2", "n:2", "map[1:[2]]", "<nil>"},
		"the only seed is":      {fakeNetwork{"n:1": alone, "n:2": second}, "n:1", "n:2", "map[1:[2]]", "reading from node 2"},
		"the other seed hangs":  {fakeNetwork{"n:1": alone, "n:2": second}, "n:3 n:1", "n:2", "map[1:[2]]", "reading from node 2"},
		"a node is stopped":     {fakeNetwork{"n:2": second}, "n:2", "n:2", "map[]", "<nil>"},
		"the others are silent": {fakeNetwork{"n:1": alone}, "n:1", "n:1", "map[]", "found no"},
		"all are cut off":       {fakeNetwork{"n:1": alone, "n:2": reaching("c", 2)}, "n:1", "n:1", "map[1:[2] 2:[1]]", "found no"},
		"another cluster":       {fakeNetwork{"n:1": alone, "n:2": reaching("x", 2, 3)}, "n:1", "n:1", "map[]", "found no"},
		"a copy of a disk":      {fakeNetwork{"n:1": alone, "n:2": reaching("c", 2, 1, 3)}, "n:1", "n:1", "map[1:[2]]", "a copy"},
		"Apache Kafka":          {fakeNetwork{"n:1": {}}, "n:1", "n:1", "map[]", "<nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := c.nodes.open(t, c.seeds)
			warning := client.Cluster.PreferQuorum(t.Context(), ReadFromPeer)
			clone, err := client.undelayed().clone() // as for a producer or consumer
			if err != nil {
				t.Fatal(err)
			}
			defer clone.Close()
			seeds := strings.Join(New(clone).routes.seedAddresses(), " ")
			cuts := fmt.Sprint(client.Cluster.findCuts(t.Context()))
			if !strings.Contains(fmt.Sprint(warning), c.warning) || seeds != c.want || cuts != c.cuts {
				t.Errorf("%s: seeds %s, cuts %s, %v", name, seeds, cuts, warning)
			}
		})
	}
}

func TestExplainAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := fakeNetwork{"n:1": {}}
		c := nodes.open(t, "n:1")
		_, failure := c.Topics.Create(t.Context(), NewTopic{Name: "t"})
		for err, want := range map[error]bool{failure: true, context.DeadlineExceeded: true, ErrNotFound: false, kerr.PolicyViolation: false} {
			got := c.ExplainAddresses(err)
			if !errors.Is(got, err) || strings.Contains(got.Error(), "node 1 is down, or its advertised address fake:1") != want {
				t.Errorf("%v became %v", err, got)
			}
		}
		nodes["fake:1"] = fakeNode{}
		if _, err := identify(t.Context(), c.toNode(1)); err != nil {
			t.Fatal(err)
		}
		if got := c.ExplainAddresses(io.EOF); got != io.EOF {
			t.Errorf("after a successful connection: %v", got)
		}
	})
}

func TestNoElectionFromCutOffView(t *testing.T) {
	for name, change := range map[string]func(*facts){
		"the node reports no quorum": func(f *facts) {
			f.states.Voters = 3
			f.states.Outage = availability.Outage{Quorum: availability.NoQuorum(), Leaderless: availability.UnexaminedLeaderless()}
		},
		"the quorum does not answer": func(f *facts) { f.quorumErr = errNoQuorum },
		"another node knows leaders": func(f *facts) { f.states.Voters = 3 },
	} {
		f := healthyFacts()
		f.alter(30, func(p *kadm.PartitionDetail) { p.Leader = -1 })
		change(f)
		if r := diagnose(f); r.Status != Critical || strings.Contains(fmt.Sprint(r.Findings), "unclean") {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestOnlyReadsLeaveTheSeeds(t *testing.T) {
	nodes := fakeNetwork{"n:1": reaching("c", 1), "n:2": reaching("c", 2, 3)}
	for fallback, want := range map[Fallback]string{SuggestPeer: "node 2 at n:2 has contact", IgnorePeers: "found no"} {
		synctest.Test(t, func(t *testing.T) {
			client := nodes.open(t, "n:1")
			warning := client.Cluster.PreferQuorum(t.Context(), fallback)
			seeds := client.routes.seedAddresses()
			if !slices.Equal(seeds, []string{"n:1"}) || !strings.Contains(fmt.Sprint(warning), want) {
				t.Errorf("fallback %d: seeds %s, %v", fallback, seeds, warning)
			}
			id := client.kafka.OptValue(kgo.ClientID).(string)
			if strings.HasSuffix(id, admincall.ConfinedSuffix) != (fallback == SuggestPeer) {
				t.Errorf("fallback %d: client id %s", fallback, id)
			}
		})
	}
}

func TestCopyThatAdvertisesItsOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := fakeNetwork{"copy:1": reaching("c", 1), "n:1": reaching("c", 1, 2, 3), "n:2": reaching("c", 2, 1, 3)}
		if err := nodes.open(t, "copy:1").Cluster.PreferQuorum(t.Context(), SuggestPeer); !errors.Is(err, ErrMisdirected) {
			t.Error(err)
		}
	})
}

func TestCutKeepsLeaderlessAdvice(t *testing.T) {
	f := healthyFacts()
	f.alter(30, func(p *kadm.PartitionDetail) { p.Leader = -1 })
	f.states.Voters = 3
	f.states.Outage.Leaderless = availability.Restoring()
	f.cuts = map[int32][]int32{1: {2}}
	got := fmt.Sprint(diagnose(f).Findings)
	if !strings.Contains(got, availability.Restoring().Text) || !strings.Contains(got, "reconnect") {
		t.Error(got)
	}
}
