package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/credentials"
)

const (
	callPatience = 15 * time.Second // for one request, including retries
	nodePatience = 4 * time.Second  // for a first response, to find out whether a node is reachable
	leadPatience = 5 * time.Second  // for the metadata log to have a leader; an election takes less
	metaTopic    = "__cluster_metadata"
)

// operator is one run of a cluster command, with its Kafka client and its output.
type operator struct {
	ctx   context.Context // ends with Ctrl-C
	cl    *kgo.Client
	seeds string
	out   io.Writer
	term  bool // out is a terminal
	met   bool // meet was successful

	seedsFrom string // the flag or file that gave seeds
	clusterID string // set by meet

	credentials credentials.Credentials
	arguments   []string // the flags that gave them
}

// operate creates the client, which connects with the first request, and runs action.
func operate(c *cli.Context, action func(*operator, *cli.Context) error) error {
	o := &operator{seeds: c.String("bootstrap-server"), out: c.App.Writer, term: c.App.Writer == os.Stdout && term.IsTerminal(os.Stdout)}
	var err error
	if o.credentials, err = credentials.FromFlags(c); err != nil {
		return term.Usage("%v", err)
	}
	o.seedsFrom = "--bootstrap-server"
	if servers := o.credentials.Servers; servers != "" && !c.IsSet("bootstrap-server") {
		o.seeds, o.seedsFrom = servers, "bootstrap.servers in "+c.String("command-config")
	}
	addrs := strings.Split(o.seeds, ",")
	for i, a := range addrs {
		addrs[i] = strings.TrimSpace(a)
		host, port, err := net.SplitHostPort(addrs[i])
		if n, bad := strconv.Atoi(port); err != nil || host == "" || bad != nil || n < 1 || n > 65535 {
			return term.Usage("%s: invalid address %q; use HOST:PORT, for example localhost:9092", o.seedsFrom, addrs[i])
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	o.ctx = ctx
	o.arguments = credentials.Arguments(c)
	o.cl, err = kgo.NewClient(append(o.credentials.KafkaOptions(nodePatience), kgo.SeedBrokers(addrs...),
		kgo.ClientID("chronik-cluster"), kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryTimeout(callPatience),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }))...)
	if err != nil {
		return term.Usage("--bootstrap-server: %v", err)
	}
	defer o.cl.Close()
	err = action(o, c)
	if err != nil && ctx.Err() != nil && !errors.Is(err, errInterrupted) {
		return errors.New("interrupted; started reassignments continue, and " + o.command("status") + " shows them")
	}
	return err
}

// seedsImplied reports whether a command with the same credentials finds this cluster without --bootstrap-server.
func (o *operator) seedsImplied() bool {
	return o.seeds == cmp.Or(o.credentials.Servers, "localhost:9092")
}

// meetOnce calls meet unless it has succeeded.
func (o *operator) meetOnce() (err error) {
	if !o.met {
		err = o.meet()
		o.met = err == nil
	}
	return err
}

// meet asks all bootstrap servers for the nodes that they know, once, so that a mistyped address is
// reported soon; the client itself would retry for longer. Those that know no node are not used any more:
// a node that was removed from the cluster still responds, but its information is outdated.
func (o *operator) meet() error {
	seeds := o.cl.SeedBrokers()
	errs, ids := make([]error, len(seeds)), make([]string, len(seeds))
	var asked sync.WaitGroup
	for i, s := range seeds {
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(o.ctx, nodePatience)
			defer cancel()
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{}
			r, err := s.Request(ctx, req)
			if err == nil && len(r.(*kmsg.MetadataResponse).Brokers) == 0 {
				err = errors.New("the node has no cluster metadata: it was removed or has not joined yet")
			}
			if err == nil {
				ids[i] = *cmp.Or(r.(*kmsg.MetadataResponse).ClusterID, new(""))
			}
			errs[i] = err
		})
	}
	asked.Wait()
	var good []string
	for i, a := range strings.Split(o.seeds, ",") {
		if errs[i] != nil {
			continue
		}
		if len(good) > 0 && ids[i] != o.clusterID {
			return fmt.Errorf("%s: %s and %s belong to different clusters (%s, %s); name the nodes of one",
				o.seedsFrom, good[0], strings.TrimSpace(a), o.clusterID, ids[i])
		}
		good, o.clusterID = append(good, strings.TrimSpace(a)), ids[i]
	}
	if len(good) == 0 && errors.Is(errs[0], kerr.SaslAuthenticationFailed) {
		return fmt.Errorf("cannot log in at %s (SASL_AUTHENTICATION_FAILED); %s", o.seeds, o.credentials.Remedy(errs[0]))
	}
	if len(good) == 0 {
		return fmt.Errorf("%s: cannot reach a cluster at %s (%w); %s", o.seedsFrom, o.seeds, errs[0],
			cmp.Or(o.credentials.Remedy(errs[0]), "use the Kafka address of a running node"))
	}
	return o.cl.UpdateSeedBrokers(good...)
}

// call returns the context for one request.
func (o *operator) call() (context.Context, context.CancelFunc) {
	return context.WithTimeout(o.ctx, callPatience)
}

// refusalOf returns the error in a response, including the broker's text, or nil.
func refusalOf(code int16, text *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil {
		return nil
	}
	if text != nil && *text != "" && !strings.Contains(err.Error(), strings.TrimSuffix(*text, ".")) {
		return fmt.Errorf("%w (%s)", err, *text)
	}
	return err
}

// view is the state of the cluster at one moment.
type view struct {
	clusterID  string
	controller int32
	nodes      []*nodeView // by id, including known nodes that are missing
	parts      []*partView // sorted by topic and partition
	quorum     quorumView
}

type nodeView struct {
	id            int32
	addr, rack    string
	listed        bool   // whether the cluster's metadata contains it
	why           string // why it does not respond; "" if it does
	total, usable int64  // size and free space of its disks in bytes; -1: unknown
}

func (n *nodeView) reachable() bool { return n.listed && n.why == "" }

type partView struct {
	partitionID
	internal                                   bool
	leader                                     int32
	replicas, inSync, offline, adding, removes []int32
	size                                       int64
}

// target returns the replicas that the partition has, or will have after its reassignment.
func (p *partView) target() []int32 { return missing(p.replicas, p.removes) }

type quorumView struct {
	err      error
	leader   int32
	epoch    int32
	end      int64
	voters   []quorumMember
	watchers []quorumMember
}

type quorumMember struct {
	id  int32
	lag int64
	dir [16]byte
}

// look reads the whole state. It fails only if the cluster's metadata cannot be read; nodes that do not
// respond are marked as such.
func (o *operator) look() (*view, error) {
	if err := o.meetOnce(); err != nil {
		return nil, err
	}
	v := &view{}
	if err := o.lookAtTopics(v); err != nil {
		return nil, err
	}
	if err := o.lookAtMoves(v, nil); err != nil {
		return nil, err
	}
	o.lookAtDisks(v) // before the quorum: that request blocks later ones to the same node while the metadata log has no leader
	known := o.lookAtQuorum(v)
	for _, p := range v.parts {
		known = append(known, p.replicas...)
	}
	for _, id := range known {
		if v.node(id) == nil {
			v.nodes = append(v.nodes, &nodeView{id: id, why: "unreachable from the other nodes", total: -1, usable: -1})
		}
	}
	slices.SortFunc(v.nodes, func(a, b *nodeView) int { return cmp.Compare(a.id, b.id) })
	return v, nil
}

func (v *view) node(id int32) *nodeView {
	for _, n := range v.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

func (v *view) part(id partitionID) *partView {
	at, ok := slices.BinarySearchFunc(v.parts, id, func(p *partView, id partitionID) int { return comparePartitions(p.partitionID, id) })
	if !ok {
		return nil
	}
	return v.parts[at]
}

// lookAtTopics reads the nodes, and the given topics or all.
func (o *operator) lookAtTopics(v *view, topics ...string) error {
	ctx, cancel := o.call()
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	for _, t := range topics {
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = &t
		req.Topics = append(req.Topics, rt)
	}
	r, err := req.RequestWith(ctx, o.cl)
	if err != nil {
		return fmt.Errorf("cannot fetch cluster metadata: %w", err)
	}
	if r.ClusterID != nil {
		v.clusterID = *r.ClusterID
	}
	v.controller = r.ControllerID
	v.nodes, v.parts = nil, nil
	for _, b := range r.Brokers {
		n := &nodeView{id: b.NodeID, addr: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), listed: true, total: -1, usable: -1}
		if b.Rack != nil {
			n.rack = *b.Rack
		}
		v.nodes = append(v.nodes, n)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			v.parts = append(v.parts, &partView{partitionID: partitionID{*t.Topic, p.Partition}, internal: t.IsInternal, leader: p.Leader,
				replicas: p.Replicas, inSync: p.ISR, offline: p.OfflineReplicas})
		}
	}
	slices.SortFunc(v.parts, func(a, b *partView) int { return comparePartitions(a.partitionID, b.partitionID) })
	return nil
}

// lookAtMoves adds the reassignments under way, of the given partitions or of all.
func (o *operator) lookAtMoves(v *view, only map[string][]int32) error {
	ctx, cancel := o.call()
	defer cancel()
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(callPatience / time.Millisecond)
	for t, ps := range only {
		rt := kmsg.NewListPartitionReassignmentsRequestTopic()
		rt.Topic, rt.Partitions = t, ps
		req.Topics = append(req.Topics, rt)
	}
	r, err := req.RequestWith(ctx, o.cl)
	if err == nil {
		err = refusalOf(r.ErrorCode, r.ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("cannot list reassignments: %w", err)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if x := v.part(partitionID{t.Topic, p.Partition}); x != nil {
				x.replicas, x.adding, x.removes = p.Replicas, p.AddingReplicas, p.RemovingReplicas
			}
		}
	}
	return nil
}

// lookAtQuorum adds the state of the metadata quorum. It returns the ids of all its members.
func (o *operator) lookAtQuorum(v *view) (known []int32) {
	ctx, cancel := context.WithTimeout(o.ctx, leadPatience)
	defer cancel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = metaTopic, []kmsg.DescribeQuorumRequestTopicPartition{{}}
	req.Topics = append(req.Topics, topic)
	r, err := req.RequestWith(ctx, o.cl)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("no leader; start the stopped nodes, because a majority of the voters is required; " +
			"if a majority of the disks is lost for good, stop a node that has its data and run " +
			"`chronik-server recover DIR` there")
	case err != nil:
	case r.ErrorCode != 0:
		err = refusalOf(r.ErrorCode, r.ErrorMessage)
	case len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1:
		err = errors.New("the response does not include " + metaTopic)
	default:
		err = refusalOf(r.Topics[0].Partitions[0].ErrorCode, r.Topics[0].Partitions[0].ErrorMessage)
	}
	if err != nil {
		v.quorum = quorumView{err: err, leader: -1}
		return nil
	}
	p := &r.Topics[0].Partitions[0]
	members := func(list []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) (out []quorumMember) {
		for _, m := range list {
			out = append(out, quorumMember{m.ReplicaID, max(0, p.HighWatermark-m.LogEndOffset), m.ReplicaDirectoryID})
			known = append(known, m.ReplicaID)
		}
		slices.SortFunc(out, func(a, b quorumMember) int { return cmp.Compare(a.id, b.id) })
		return out
	}
	v.quorum = quorumView{leader: p.LeaderID, epoch: p.LeaderEpoch, end: p.HighWatermark, voters: members(p.CurrentVoters), watchers: members(p.Observers)}
	return known
}

// lookAtDisks asks all listed nodes at the same time for their log directories. This gives the size of
// disks and replicas, and shows which nodes respond.
func (o *operator) lookAtDisks(v *view) {
	var asked sync.WaitGroup
	answers := make([]*kmsg.DescribeLogDirsResponse, len(v.nodes))
	for i, n := range v.nodes {
		if !n.listed {
			continue
		}
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(o.ctx, nodePatience)
			defer cancel()
			r, err := o.cl.Broker(int(n.id)).RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
			if errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("timed out after %v", nodePatience)
			}
			if err != nil {
				n.why = "unreachable: " + err.Error()
				return
			}
			answers[i] = r.(*kmsg.DescribeLogDirsResponse)
		})
	}
	asked.Wait()
	for i, n := range v.nodes {
		if answers[i] != nil {
			v.noteDisk(n, answers[i])
		}
	}
}

func (v *view) noteDisk(n *nodeView, r *kmsg.DescribeLogDirsResponse) {
	for _, d := range r.Dirs {
		if r.Version >= 4 && d.ErrorCode == 0 && d.TotalBytes >= 0 {
			n.total, n.usable = max(0, n.total)+d.TotalBytes, max(0, n.usable)+d.UsableBytes
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if x := v.part(partitionID{t.Topic, p.Partition}); x != nil {
					x.size = max(x.size, p.Size)
				}
			}
		}
	}
}

// planNodes returns the nodes that may get replicas.
func (v *view) planNodes(but ...int32) (out []planNode) {
	for _, n := range v.nodes {
		if n.reachable() && !slices.Contains(but, n.id) {
			out = append(out, planNode{n.id, n.rack})
		}
	}
	return out
}

// placed returns the layout that a plan starts from, as if the reassignments under way were done.
func (v *view) placed() (out []placed) {
	for _, p := range v.parts {
		out = append(out, placed{p.partitionID, p.leader, p.target()})
	}
	return out
}

// missingNodes returns the ids of the known nodes that do not respond.
func (v *view) missingNodes() (out []string) {
	for _, n := range v.nodes {
		if !n.reachable() {
			out = append(out, fmt.Sprint(n.id))
		}
	}
	return out
}

func (v *view) nodeIDs() string {
	var out []string
	for _, n := range v.nodes {
		out = append(out, fmt.Sprint(n.id))
	}
	return strings.Join(out, ", ")
}
