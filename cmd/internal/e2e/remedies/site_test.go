//go:build e2e

package remedies

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
)

type topology string

const (
	alone       topology = "alone"
	three       topology = "three"
	controllers topology = "controllers" // three brokers, and three dedicated controllers
	secured     topology = "secured"
	pinned      topology = "pinned"
	racks       topology = "racks" // nodes 1 and 4 share one of three racks
	restored    topology = "restored"
	standby     topology = "standby" // the topic kept is a mirror, through the link dr
)

// site is a cluster with the protected topic kept. Its brokers have the ids from 1, and its controllers from 11.
type site struct {
	e2e.CommandLine
	nodes    map[int]*e2e.Node
	racks    map[int]string
	flags    []string // of all nodes
	peer     string   // a founder's peer address
	security *e2e.Securing
	source   *site // of a standby

	records    map[string][]string // by topic
	chosen     choices
	lastAdvice string
	strict     bool // doctor runs with --strict
}

func emptySite(t *testing.T, flags ...string) *site {
	return &site{CommandLine: e2e.CommandLine{T: t}, nodes: map[int]*e2e.Node{}, records: map[string][]string{},
		flags: append(flags, "--bind-addr", "127.0.0.1", "--advertised-addr", "localhost", "--enable-fault-injection",
			"--override", "offsets.topic.num.partitions=1")}
}

func newSite(t *testing.T, kind topology) *site {
	s := emptySite(t)
	switch kind {
	case alone:
		s.add(1)
	case controllers:
		s.found(11, 12, 13)
		for id := 1; id <= 3; id++ {
			s.add(id, "--join", s.peer)
		}
	case racks:
		s.racks = map[int]string{1: "a", 2: "b", 3: "c", 4: "a"}
		s.found(1, 2, 3)
		s.add(4, "--join", s.peer)
	case restored:
		store := "file://" + t.TempDir()
		old := emptySite(t, "--object-store", store)
		old.found(1, 2, 3)
		old.awaitReady()
		old.createKept()
		old.CreateBackup()
		for _, n := range old.nodes {
			n.Kill()
		}
		s.flags = append(s.flags, "--object-store", "file://"+t.TempDir(), "--restore-from", store)
		s.records = old.records
		s.found(1, 2, 3)
	default:
		s.found(1, 2, 3)
	}
	s.awaitReady()
	switch kind {
	case restored:
	case standby:
		s.source = newSite(t, alone)
		s.ok("link create dr --source " + s.source.Addrs[0])
		s.records["kept"] = s.source.records["kept"]
	default:
		s.createKept()
	}
	switch kind {
	case secured:
		s.security = &e2e.Securing{T: t, Dir: filepath.Join(t.TempDir(), "security"), Servers: strings.Join(s.Addrs, ",")}
		s.security.Succeeds("")
		s.security.Succeeds("", "--finish", "--force")
	case pinned:
		s.ok("cluster pin kept")
	}
	s.checkRecords()
	s.awaitHealthy()
	s.chosen = s.choices()
	return s
}

func (s *site) createKept() {
	s.ok("topic create kept --partitions 3 --config deletion.protection=true --config retention.ms=-1")
	s.write("kept", 3)
}

func (s *site) found(ids ...int) {
	var peers []string
	for i, port := range e2e.FreePorts(s, len(ids)) {
		peers = append(peers, fmt.Sprintf("%d@127.0.0.1:%d", ids[i], port))
	}
	_, s.peer, _ = strings.Cut(peers[0], "@")
	for i, id := range ids {
		_, own, _ := strings.Cut(peers[i], "@")
		s.add(id, "--raft-addr", own, "--bootstrap", "--peers", strings.Join(peers, ","))
	}
}

// add launches a broker or, with an id above 10, a controller. Without options of raft-cluster, it runs alone.
func (s *site) add(id int, raft ...string) *e2e.Node {
	// The space shows whether printed commands quote the directory.
	n := e2e.StandaloneIn(s, filepath.Join(s.TempDir(), "my data"), s.flags...)
	n.ID = id
	if rack := s.racks[id]; rack != "" {
		n.Args = append(n.Args, "--rack", rack)
	}
	if id > 10 {
		n.Args = append(n.Args, "--override", "process.roles=controller")
	} else {
		s.Addrs = append(s.Addrs, n.Addr)
	}
	if slices.Contains(raft, "--join") {
		raft = append(raft, "--raft-addr", fmt.Sprint("127.0.0.1:", e2e.FreePorts(s, 1)[0]))
		n.Args = withoutOption(n.Args, "--restore-from")
	}
	if id <= 10 && s.nodes[11] != nil { // with --join, it could get a vote
		raft = withoutOption(raft, "--join")
		n.Args = append(n.Args, "--override", "process.roles=broker", "--override", "controller.quorum.bootstrap.servers="+s.peer)
	}
	if len(raft) > 0 {
		n.Args = slices.Concat(n.Args, []string{"--node-id", fmt.Sprint(id), "raft-cluster"}, raft)
	}
	if s.security != nil {
		n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.security.Read("cluster.secret")}
	}
	s.nodes[id] = n
	n.Launch(s)
	return n
}

func withoutOption(args []string, name string) []string {
	if i := slices.Index(args, name); i >= 0 {
		return slices.Delete(args, i, i+2)
	}
	return args
}

func (s *site) awaitReady() {
	for id := range s.nodes {
		s.awaitNode(id)
	}
}

func (s *site) awaitNode(id int) {
	s.eventually(fmt.Sprint("node ", id, " to be ready"), func() error {
		r, err := e2e.Web.Get("http://" + s.nodes[id].MetricsAddr() + "/readyz")
		if err != nil {
			return err
		}
		defer func() { _ = r.Body.Close() }()
		if r.StatusCode != http.StatusOK {
			return errors.New(r.Status)
		}
		return nil
	})
}

// awaitListed waits until each broker lists a node, which can be ready before all others have connected to it.
func (s *site) awaitListed(id int32) {
	isNode := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id }
	for _, seed := range s.adminClient().SeedBrokers() {
		s.eventually(fmt.Sprint("node ", id, " to be listed"), func() error {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(e2e.Within(s.T), seed)
			if err == nil && !slices.ContainsFunc(resp.Brokers, isNode) {
				return fmt.Errorf("the brokers are %+v", resp.Brokers)
			}
			return err
		})
	}
}

// eventually pauses between attempts, most of which start a process.
func (s *site) eventually(what string, attempt func() error) {
	s.Helper()
	pace := time.NewTicker(250 * time.Millisecond)
	defer pace.Stop()
	e2e.Eventually(s, 90*time.Second, what, func() error {
		err := attempt()
		if err != nil {
			<-pace.C
		}
		return err
	})
}

// try runs a command as the administrator. names may begin with a dash.
func (s *site) try(in, line string, names ...string) e2e.CommandResult {
	args := s.Args(line)
	if s.security != nil {
		args = append(args, "--command-config", s.security.File("admin.java.properties"))
	}
	if len(names) > 0 {
		args = slices.Concat(args, []string{"--"}, names)
	}
	return s.Exec(in, e2e.Binary(s), args...)
}

func (s *site) ok(line string, names ...string) string {
	s.Helper()
	return s.succeeded(line, s.try("", line, names...))
}

func (s *site) succeeded(line string, r e2e.CommandResult) string {
	s.Helper()
	if r.Code != 0 {
		s.Fatalf("%s: %+v", line, r)
	}
	return r.Stdout
}

func (s *site) adminClient() *kgo.Client {
	if s.security != nil {
		return s.Client(s.security.Login("admin")...)
	}
	return s.Client()
}

// createOn creates a topic whose partitions are pinned to some nodes, and writes to its first partition.
func (s *site) createOn(topic string, partitions int32, nodes ...int32) {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: -1, ReplicationFactor: -1}
	for p := range partitions {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: nodes})
	}
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{t}}
	resp, err := req.RequestWith(e2e.Within(s.T), s.adminClient())
	s.Must(err)
	s.Must(kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	s.chosen.pins += int(partitions)
	s.write(topic, 1)
}
