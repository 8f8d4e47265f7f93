package admin

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
)

// Status is the outcome of a check, or the severity of a finding.
type Status string

// The statuses, from best to worst. Skipped: left out, or the brokers lack the API. Unknown: the check failed.
const (
	Skipped  Status = "skipped"
	OK       Status = "ok"
	Info     Status = "info"
	Unknown  Status = "unknown"
	Warning  Status = "warning"
	Critical Status = "critical"
)

func (s Status) rank() int {
	return slices.Index([]Status{Skipped, OK, Info, Unknown, Warning, Critical}, s)
}

// Report is the result of Doctor.
type Report struct {
	// Status is the worst severity, or OK if there is none worse than Info.
	Status   Status    `json:"status"`
	Checks   []Check   `json:"checks"`
	Findings []Finding `json:"findings"` // the worst first
}

// Check is the outcome of one check.
type Check struct {
	Name   string `json:"name"`
	Status Status `json:"status"`
}

// Finding is a problem and what to do about it.
type Finding struct {
	Check    string `json:"check"`
	Severity Status `json:"severity"`
	Problem  string `json:"problem"`
	Advice   string `json:"advice"`
	// Remedies are the steps that Advice names.
	Remedies []remedy.Remedy `json:"remedies,omitempty"`

	strict bool // see health.Kind.Strict
}

// facts is the cluster state that Doctor gathers and the checks evaluate.
type facts struct {
	now       time.Time
	clusterID string
	nodes     []nodeFacts
	down      []int32
	cuts      map[int32][]int32 // see findCuts
	topics    kadm.TopicDetails
	quorumErr error
	states    admincall.NodeStatesResponse // zero if no node reports them

	hanging         []HangingTransaction
	ongoing         []Transaction
	transactionsErr error
	flights         []message.Flight
	groupsErr       error
	links           []admincall.LinkInfo
	proxyLevelErr   error // nil if the feature level lets a REST proxy reach other nodes
}

type nodeFacts struct {
	id          int32
	address     string
	unreachable error
	refused     error // the error code of its DescribeLogDirs response
	disks       []kmsg.DescribeLogDirsResponseDir
	health      *health.Report // nil from Apache Kafka and older releases
}

// chronik reports whether the brokers are known to be Chronik's.
func (f *facts) chronik() bool {
	return slices.ContainsFunc(f.nodes, func(n nodeFacts) bool { return n.health != nil })
}

// Doctor checks the cluster, as this client sees it. It fails only if it cannot get the cluster's metadata.
func (svc *ClusterService) Doctor(ctx context.Context) (*Report, error) {
	m, err := svc.settledMetadata(ctx)
	if err != nil {
		return nil, err
	}
	f := &facts{clusterID: m.Cluster, topics: m.Topics, nodes: make([]nodeFacts, len(m.Brokers))}
	parallel(len(m.Brokers), len(m.Brokers), func(i int) { f.nodes[i] = svc.examineNode(ctx, m.Brokers[i]) })
	f.down = svc.stoppedNodes(ctx, m)
	search, cancel := context.WithTimeout(ctx, 3*detailTimeout)
	defer cancel()
	var all sync.WaitGroup
	all.Go(func() {
		f.hanging, f.transactionsErr = svc.client.Transactions.ListHanging(search)
		if f.transactionsErr == nil {
			f.ongoing, f.transactionsErr = svc.client.Transactions.list(search, nil, []string{"Ongoing"})
		}
	})
	all.Go(func() { f.cuts = svc.findCuts(search) })
	if f.chronik() {
		all.Go(func() { f.states = svc.bestStates(search, f.nodes) })
		all.Go(func() { // nodes report the faults of links themselves, so a failure hides none
			status, _ := extension.Do(search, svc.client.toCluster(), admincall.LinkStatus, admincall.LinkStatusRequest{})
			f.links = status.Links
		})
		all.Go(func() { f.proxyLevelErr = svc.RequireLevel(search, cluster.Level6, "the REST proxy") })
		all.Go(func() { f.flights, f.groupsErr = svc.client.Groups.flights(search) })
	}
	all.Wait()
	f.quorumErr = svc.examineQuorum(ctx) // last: without a leader, it blocks later requests on its connection
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	f.now = time.Now()
	return diagnose(f), nil
}

// settledMetadata waits briefly while a partition has no leader although all its replicas' nodes run. That is normal during
// a leadership transfer, and on a node that has just restarted.
func (svc *ClusterService) settledMetadata(ctx context.Context) (kadm.Metadata, error) {
	m, err := svc.client.Metadata(ctx)
	if err != nil || !electing(m) {
		return m, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, electionTimeout))
	defer cancel()
	_ = retry(ctx, func() error { // after the timeout, doctor reports the partitions
		newer, err := svc.client.Metadata(ctx)
		if err != nil {
			return err
		}
		m = newer
		if electing(m) {
			return kerr.LeaderNotAvailable
		}
		return nil
	})
	return m, nil
}

const electionTimeout = 3 * time.Second

func electing(m kadm.Metadata) (found bool) {
	running := m.Brokers.NodeIDs()
	stopped := func(id int32) bool { return !slices.Contains(running, id) }
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader < 0 && !slices.ContainsFunc(p.Replicas, stopped) {
			found = true
		}
	})
	return found
}

func (svc *ClusterService) examineNode(ctx context.Context, b kadm.BrokerDetail) nodeFacts {
	ctx, cancel := context.WithTimeout(ctx, 2*detailTimeout)
	defer cancel()
	n := nodeFacts{id: b.NodeID, address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))}
	report, outer, err := extension.Exchange(ctx, svc.client.kafka.Broker(int(b.NodeID)), admincall.Health, extension.None{})
	resp, answered := outer.(*kmsg.DescribeLogDirsResponse)
	if !answered {
		n.unreachable = err
		return n
	}
	n.refused, n.disks = kerr.ErrorForCode(resp.ErrorCode), resp.Dirs
	if err == nil {
		n.health = &report
	}
	return n
}

// stoppedNodes returns the nodes that are registered or have replicas, but are not in the metadata.
func (svc *ClusterService) stoppedNodes(ctx context.Context, m kadm.Metadata) (ids []int32) {
	m.Topics.EachPartition(func(p kadm.PartitionDetail) { ids = append(ids, p.Replicas...) })
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	if resp, err := req.RequestWith(ctx, svc.client.kafka); err == nil {
		for _, b := range resp.Brokers {
			ids = append(ids, b.NodeID)
		}
	}
	slices.Sort(ids)
	running := m.Brokers.NodeIDs()
	return slices.DeleteFunc(slices.Compact(ids), func(id int32) bool { return slices.Contains(running, id) })
}

func (svc *ClusterService) examineQuorum(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, detailTimeout)
	defer cancel()
	_, err := svc.describeQuorum(ctx)
	timedOut := errors.Is(err, context.DeadlineExceeded) && parent.Err() == nil
	if timedOut || kerr.IsRetriable(err) {
		return errNoQuorum
	}
	return err
}

var errNoQuorum = errors.New("the metadata quorum has no leader that answers")
