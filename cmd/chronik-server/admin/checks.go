package admin

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// Thresholds of the checks. docs/reference/commands.md lists them.
const (
	soonFull          = time.Hour
	enoughDescriptors = 4096
	longTransaction   = 15 * time.Minute
	rebalanceWindow   = 10 * time.Minute
	manyRebalances    = 10
	promptLeaderCheck = 15 * time.Minute
	// maxFindings limits the number of findings per check.
	maxFindings = 20
)

type namedCheck struct {
	name string
	run  func(*examination)
}

var checks = []namedCheck{
	{"nodes", checkNodes}, {"addresses", checkAddresses}, {"fsync", checkSync}, {"disk", checkDisks},
	{"descriptors", checkDescriptors}, {"redundancy", checkRedundancy}, {"leaders", checkLeaders},
	{"transactions", checkTransactions}, {"groups", checkGroups}, {"security", checkSecurity},
	{"certificates", checkCertificates}, {"object-store", checkObjectStore}, {"backup", checkBackups},
	{"storage", checkReported}, {"settings", checkSettings}, {"schemas", checkReported}, {"links", checkLinks},
	{"tables", checkReported}, {"tasks", checkTasks},
}

// CheckNames returns the names of the doctor's checks.
func CheckNames() (names []string) {
	for _, c := range checks {
		names = append(names, c.name)
	}
	return names
}

// examination is one run of a check.
type examination struct {
	*facts
	skipped  bool
	findings []Finding
	// shown reports whether the check has a finding of its own for a node's condition, which addConditions then omits.
	// It may be nil.
	shown func(node int32, kind, subject string) bool
}

func (e *examination) find(severity Status, advice, format string, args ...any) {
	e.advise(severity, remedy.Advice{Text: advice}, format, args...)
}

func (e *examination) advise(severity Status, advice remedy.Advice, format string, args ...any) {
	e.findings = append(e.findings, Finding{Severity: severity, Problem: fmt.Sprintf(format, args...),
		Advice: advice.Text, Remedies: advice.Remedies})
}

// failed reports that a check could not be completed, if err is not nil.
func (e *examination) failed(err error) {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		e.find(Unknown, "log in as a user who may describe the cluster", "cannot check: not authorized")
	} else if err != nil {
		e.find(Unknown, "solve the other findings, then check again", "cannot check: %v", err)
	}
}

// eachReport calls check for the nodes that have sent a health report.
func (e *examination) eachReport(check func(id int32, r *health.Report)) {
	var err error
	for _, n := range e.members() {
		err = cmp.Or(err, n.refused)
		if n.health != nil {
			check(n.id, n.health)
		}
	}
	e.failed(err)
	e.skipped = !e.chronik()
}

func worstFirst(a, b Finding) int { return b.Severity.rank() - a.Severity.rank() }

func diagnose(f *facts) *Report {
	f.separateDownNodes()
	r := &Report{Status: OK, Findings: []Finding{}}
	for _, check := range checks {
		e := examination{facts: f}
		check.run(&e)
		e.addConditions(check.name)
		slices.SortStableFunc(e.findings, worstFirst)
		if n := len(e.findings); n > maxFindings {
			next := e.findings[maxFindings]
			alwaysCounts := slices.ContainsFunc(e.findings[maxFindings:], func(f Finding) bool { return !f.strict && f.Severity != Info })
			e.findings = e.findings[:maxFindings]
			e.find(next.Severity, "solve the others, then check again", "%d more findings are left out", n-maxFindings)
			e.findings[maxFindings].strict = !alwaysCounts
		}
		status := OK
		if len(e.findings) > 0 {
			status = e.findings[0].Severity
		} else if e.skipped {
			status = Skipped
		}
		r.Checks = append(r.Checks, Check{check.name, status})
		for _, x := range e.findings {
			x.Check = check.name
			r.Findings = append(r.Findings, x)
		}
	}
	slices.SortStableFunc(r.Findings, worstFirst)
	r.conclude()
	return r
}

func (r *Report) conclude() {
	r.Status = OK
	if len(r.Findings) > 0 && r.Findings[0].Severity != Info {
		r.Status = r.Findings[0].Severity
	}
}

// Skip removes the findings of the named checks.
func (r *Report) Skip(names []string) {
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return slices.Contains(names, f.Check) })
	for i, c := range r.Checks {
		if slices.Contains(names, c.Name) {
			r.Checks[i].Status = Skipped
		}
	}
	r.conclude()
}

// Relax lowers to Info the findings that count only with --strict.
func (r *Report) Relax() {
	for i := range r.Findings {
		if f := &r.Findings[i]; f.strict {
			f.Severity = Info
		}
	}
	slices.SortStableFunc(r.Findings, worstFirst)
	for i, c := range r.Checks {
		if worst := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Check == c.Name }); worst >= 0 {
			r.Checks[i].Status = r.Findings[worst].Severity
		}
	}
	r.conclude()
}

// ValidateChecks returns an error unless all names are those of checks.
func ValidateChecks(names []string) error {
	known := CheckNames()
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fail(ErrInvalid, "unknown check %q; available: %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// Unreachable returns the report for a cluster that Doctor could not examine.
func Unreachable(cause error) *Report {
	return &Report{Critical, []Check{{"nodes", Critical}}, []Finding{{Check: "nodes", Severity: Critical, Problem: cause.Error(),
		Advice: "check that a node is running, and the address and the credentials"}}}
}

func severity(critical bool) Status {
	if critical {
		return Critical
	}
	return Warning
}

// checkLinks reports the link checklist items that need only a confirmation. Nodes report the other items as conditions.
func checkLinks(e *examination) {
	checkReported(e)
	for _, l := range e.links {
		for _, item := range l.Checklist {
			if item.Needs == checklist.Confirmation {
				item.Advice.Text = cmp.Or(item.Advice.Text, "check that this is intended before you promote")
				e.advise(Info, item.Advice, "link %s: %s", l.Name, item.Text())
			}
		}
	}
}

func checkNodes(e *examination) {
	e.findCutNodes()
	e.findDownNodes()
	// A short timeout ends the query early, but the nodes know whether they have a leader.
	reported := e.quorumErr != nil && e.states.Outage.Quorum.Text != ""
	hasQuorum := e.states.Voters > 0 && e.states.Outage.Quorum.Text == ""
	// A timeout proves nothing about the quorum if this client reaches no node.
	asked := slices.ContainsFunc(e.nodes, func(n nodeFacts) bool { return n.unreachable == nil })
	silent := errors.Is(e.quorumErr, errNoQuorum)
	switch {
	case reported, silent && asked && !hasQuorum:
		e.advise(Critical, e.quorumAdvice(), "%v, so topics and configs cannot be changed%s", errNoQuorum, e.downNote())
	case silent:
		e.failed(errors.New("no answer about the metadata quorum"))
	default:
		e.failed(e.quorumErr)
	}
}

func checkAddresses(e *examination) {
	const advice = "set its --advertised-addr or advertised.listeners to an address at which clients reach that node"
	for i, n := range e.nodes {
		same := slices.IndexFunc(e.nodes[:i], func(o nodeFacts) bool { return o.address == n.address })
		invalid, refused := errors.AsType[x509.CertificateInvalidError](n.unreachable)
		switch {
		case refused && invalid.Reason == x509.Expired: // or not yet valid
			e.advise(Critical, remedy.Advise("check this machine's clock, and %s; if both are right, renew the "+
				"certificate; see `chronik-server help security`", remedy.SyncClock.With(fmt.Sprint(n.id))),
				"node %d at %s has a certificate that is not valid by this machine's clock: %s",
				n.id, n.address, invalid.Detail)
		case n.unreachable != nil:
			e.find(Critical, "if the node is running, check firewalls and DNS, or "+advice,
				"node %d advertises %s, which cannot be reached from here: %v", n.id, n.address, n.unreachable)
		case n.health != nil && n.health.ClusterID != e.clusterID:
			e.find(Critical, advice, "node %d advertises %s, which leads to another cluster", n.id, n.address)
		case n.health != nil && n.health.NodeID != n.id:
			e.find(Critical, advice, "node %d advertises %s, which leads to node %d", n.id, n.address, n.health.NodeID)
		case n.health == nil && same >= 0:
			e.find(Critical, advice, "node %d advertises %s, as node %d does", n.id, n.address, e.nodes[same].id)
		}
	}
}

func checkSync(e *examination) {
	e.eachReport(func(id int32, r *health.Report) { e.addFaults(health.SyncFaults(id, r.Sync)) })
}

func checkDisks(e *examination) {
	var err error
	for _, n := range e.members() {
		err = cmp.Or(err, n.refused)
		for _, d := range n.disks {
			if d.ErrorCode != 0 {
				e.find(Critical, "see the node's log", "node %d cannot use %s: %v", n.id, d.Dir,
					kerr.ErrorForCode(d.ErrorCode))
				continue
			}
			e.addFaults(health.DiskFaults(n.id, d.UsableBytes, d.TotalBytes))
		}
		if r := n.health; r != nil && r.UntilFull > 0 && r.UntilFull < soonFull {
			e.advise(Warning, health.DiskAdvice(), "the disk of node %d will be full in %v at the recent rate",
				n.id, r.UntilFull.Round(time.Second))
		}
	}
	e.failed(err)
}

func checkDescriptors(e *examination) {
	e.eachReport(func(id int32, r *health.Report) {
		if r.DescriptorLimit > 0 && r.DescriptorLimit < enoughDescriptors {
			e.find(Warning, "restart it with a higher limit: ulimit -n 65536, or LimitNOFILE=65536 under systemd",
				"node %d may open only %d files and connections", id, r.DescriptorLimit)
		}
	})
}

func checkRedundancy(e *examination) {
	needed := 2
	if e.chronik() {
		needed = health.SafeReplicas
	}
	var offline, behind, fragile []string
	for _, topic := range slices.SortedFunc(maps.Keys(e.topics), health.InternalLast) {
		t := e.topics[topic]
		few, before := false, len(offline)
		for _, p := range t.Partitions.Sorted() {
			if name := (TopicPartition{t.Topic, p.Partition}).String(); p.Leader < 0 {
				offline = append(offline, name)
			} else if len(InSync(p)) < len(p.Replicas) {
				behind = append(behind, name)
			}
			few = few || len(p.Replicas) < needed
		}
		if few && len(offline) == before { // only a partition with a leader can get more replicas
			fragile = append(fragile, t.Topic)
		}
	}
	if len(offline) > 0 {
		e.advise(Critical, e.leaderlessAdvice(), "partitions without a leader: %s", health.SomeOf(offline))
	}
	if len(behind) > 0 {
		e.find(Warning, "start the stopped nodes, or let them catch up; `chronik-server cluster status` shows more, and "+
			"`chronik-server cluster tasks` the progress of copies",
			"partitions with a replica out of sync: %s", health.SomeOf(behind))
	}
	e.findFragile(fragile, needed)
}

// checkLeaders compares each node's leader count with an even share of all partitions.
func checkLeaders(e *examination) {
	leads, willLead, total := map[int32]int{}, map[int32]int{}, 0
	for _, t := range e.topics {
		for _, p := range t.Partitions {
			leads[p.Leader]++
			willLead[e.nextLeader(p)]++
			total++
		}
	}
	inMaintenance := slices.ContainsFunc(e.nodes, func(n nodeFacts) bool { return e.states.Nodes[n.id].Maintenance })
	if len(e.down) > 0 || inMaintenance { // the others have taken over, as they should
		return
	}
	share := float64(total) / float64(len(e.nodes))
	for _, n := range e.nodes {
		// A rebalance leaves pinned partitions alone.
		limit := max(share, float64(e.states.Nodes[n.id].Pinned)) + max(5, 0.3*share)
		const problem = "node %d leads %d of %d partitions; an even share is %.0f"
		switch {
		case float64(leads[n.id]) <= limit:
		case float64(willLead[n.id]) <= limit:
			e.advise(Info, remedy.Advise("nothing; partitions return to their preferred leaders within about %v",
				e.leaderCheck()), problem, n.id, leads[n.id], total, share)
		default:
			e.advise(Warning, remedy.Advise("run %s", remedy.Rebalance.With()), problem, n.id, leads[n.id], total, share)
		}
	}
}

func (f *facts) leaderCheck() time.Duration {
	return time.Duration(f.states.LeaderCheckMs) * time.Millisecond
}

// nextLeader returns the node that will soon lead a partition without an operator's help.
func (f *facts) nextLeader(p kadm.PartitionDetail) int32 {
	prompt := f.leaderCheck() > 0 && f.leaderCheck() <= promptLeaderCheck
	if !prompt || len(p.Replicas) == 0 {
		return p.Leader
	}
	preferred := p.Replicas[0]
	if !slices.Contains(InSync(p), preferred) || f.states.Nodes[preferred].Unfit {
		return p.Leader
	}
	return preferred
}

func checkTransactions(e *examination) {
	e.failed(e.transactionsErr)
	e.shown = func(_ int32, kind, partition string) bool {
		return kind == health.TransactionHanging.Info().Name &&
			slices.ContainsFunc(e.hanging, func(h HangingTransaction) bool { return h.String() == partition })
	}
	for _, h := range e.hanging {
		loss := fmt.Sprintf("this producer's undecided records from offset %d on", h.StartOffset)
		abort := remedy.AbortHanging.Losing(loss, h.Topic, fmt.Sprint(h.Partition), fmt.Sprint(h.StartOffset))
		e.advise(Critical, remedy.Advise("run %s", abort),
			"a transaction of producer %d hangs in %s, and blocks read_committed consumers at offset %d",
			h.ProducerID, h.TopicPartition, h.StartOffset)
	}
	for _, t := range e.ongoing {
		if t.Started != nil && e.now.Sub(*t.Started) > longTransaction {
			abort := remedy.AbortTransaction.Losing(fmt.Sprintf("its uncommitted records; partitions: %d", len(t.Partitions)), t.ID)
			e.advise(Warning, remedy.Advise("check its producer, or end it with %s", abort),
				"transaction %q has been open for %v, and blocks read_committed consumers",
				t.ID, e.now.Sub(*t.Started).Round(time.Second))
		}
	}
}

func checkGroups(e *examination) {
	const advice = "`chronik-server group why GROUP` shows the causes; look for consumers that crash or exceed " +
		"max.poll.interval.ms"
	e.skipped = !e.chronik()
	e.failed(e.groupsErr)
	for _, f := range e.flights {
		recent := 0
		for _, x := range f.Episodes {
			if e.now.Sub(x.Began) <= rebalanceWindow {
				recent++
			}
		}
		if len(f.Episodes) == 0 {
			continue
		}
		switch last := f.Episodes[len(f.Episodes)-1]; {
		case recent >= manyRebalances:
			e.find(Warning, advice, "group %q rebalanced %d times in the last %.0f minutes; the last cause: %s",
				f.Group, recent, rebalanceWindow.Minutes(), last.Why)
		case last.TookMs == -1 && recent == 0:
			e.find(Warning, advice, "group %q has been rebalancing for %v", f.Group,
				e.now.Sub(last.Began).Round(time.Second))
		}
	}
}

func checkSecurity(e *examination) {
	type exposure struct {
		problem string
		advice  remedy.Advice
	}
	var order []exposure
	nodes := map[string][]string{} // by problem
	e.eachReport(func(id int32, r *health.Report) {
		for _, p := range r.Ports {
			var x exposure
			switch {
			case !p.Exposed(), p.Authenticates && p.Encrypts:
				continue
			case p.Peer:
				x = exposure{"the peer port is open to the network without a secret",
					remedy.Advise("set the same --cluster-secret on all nodes; see `chronik-server help security`")}
			case p.Authenticates:
				x = exposure{"listener " + p.Name + " is open to the network without encryption",
					remedy.Advise("use SASL_SSL, or --metrics-tls for the REST proxy; see `chronik-server help security`")}
			default:
				x = exposure{"listener " + p.Name + " is open to the network without authentication",
					remedy.Advise("run %s, and %s once all clients log in; or bind it to 127.0.0.1",
						remedy.Secure.With(), remedy.FinishSecuring.With())}
			}
			if nodes[x.problem] == nil {
				order = append(order, x)
			}
			nodes[x.problem] = append(nodes[x.problem], fmt.Sprintf("node %d (%s)", id, p.Address))
		}
	})
	for _, x := range order {
		e.advise(Warning, x.advice, "%s on %s", x.problem, health.SomeOf(nodes[x.problem]))
	}
}

// checkSettings reports REST proxies that cannot pass records on to other brokers. The nodes report all other settings.
func checkSettings(e *examination) {
	var proxies []string
	e.eachReport(func(id int32, r *health.Report) {
		if slices.ContainsFunc(r.Ports, func(p health.Port) bool { return p.Name == health.RESTProxyPort }) {
			proxies = append(proxies, fmt.Sprint("node ", id))
		}
	})
	var low *cluster.LevelError
	switch {
	case len(proxies) == 0 || len(e.nodes)+len(e.down) == 1:
	case errors.As(e.proxyLevelErr, &low):
		e.advise(Warning, remedy.Advise("once all nodes run this release, run %s", remedy.Upgrade.With()),
			"the REST proxy on %s refuses records for partitions that another node leads: it needs feature level %d, and the cluster is at %d",
			health.SomeOf(proxies), low.Need, low.Have)
	default:
		e.failed(e.proxyLevelErr)
	}
}

func checkCertificates(e *examination) {
	e.eachReport(func(id int32, r *health.Report) {
		before := len(e.findings)
		e.addFaults(health.CertificateFaults(id, r.Certificates, e.now))
		broker := slices.ContainsFunc(e.nodes, func(n nodeFacts) bool { return n.id == id })
		for i := before; i < len(e.findings); i++ {
			e.findings[i].strict = !broker // controllers of 0.5.0 report no certificates
		}
	})
}
