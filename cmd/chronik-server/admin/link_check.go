package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/link/checklist"
	"chronik/protocol/acl"
)

// LinkCheck says what a link would copy, and what needs attention. A number is -1 if it is unknown.
type LinkCheck struct {
	SourceID string         `json:"source_id"`
	Chronik  bool           `json:"chronik"`
	Topics   []CheckedTopic `json:"topics"`
	Groups   int            `json:"groups"`
	ACLs     int            `json:"acls"`
	// NeededBytes counts all new replicas. FreeBytes is the sum over the reachable nodes.
	NeededBytes int64         `json:"needed_bytes"`
	FreeBytes   int64         `json:"free_bytes"`
	Findings    []LinkFinding `json:"findings"`
}

// CheckedTopic is a topic with its size on the source's disks.
type CheckedTopic struct {
	admincall.LinkPlanTopic
	SizeBytes int64 `json:"size_bytes"`
}

// LinkFinding is a problem found by a link check. It is Critical if records would not be copied. Items lists the affected
// resources.
type LinkFinding struct {
	// Name is set if the finding is an item of the link's checklist.
	Name     string   `json:"name,omitempty"`
	Severity Status   `json:"severity"`
	Problem  string   `json:"problem"`
	Items    []string `json:"items"`
	Advice   string   `json:"advice"`
}

// Add appends items to the finding for problem, and creates the finding if needed. It does nothing without items.
func (k *LinkCheck) Add(severity Status, problem, advice string, items ...string) {
	i := slices.IndexFunc(k.Findings, func(f LinkFinding) bool { return f.Problem == problem })
	if i >= 0 {
		k.Findings[i].Items = append(k.Findings[i].Items, items...)
	} else if len(items) > 0 {
		k.Findings = append(k.Findings, LinkFinding{Severity: severity, Problem: problem, Items: items, Advice: advice})
	}
}

// addChecklist adds the link's checklist items as findings. It skips the topics that would not be mirrored, which Check
// reports together in one finding.
func (k *LinkCheck) addChecklist(items checklist.List) {
	planned := map[string]bool{}
	for _, t := range k.Topics {
		planned[checklist.Topic.Name+":"+t.Name] = t.Problem != ""
	}
	for _, item := range items {
		if !planned[item.Name] {
			k.Findings = append(k.Findings, LinkFinding{Name: item.Name, Severity: Warning, Problem: item.Problem,
				Items: list(item.Details), Advice: item.Advice.Text})
		}
	}
}

// survey is one run of LinkService.Check.
type survey struct {
	*LinkCheck
	here, source *Client
	topics       kadm.TopicDetails // those that would be mirrored
	largest      int64             // size of the largest partition, in bytes
}

// Check extends the plan from a link's dry run with checks made directly against the source cluster. timeout bounds each
// step. A step that fails becomes a finding.
func (svc *LinkService) Check(ctx context.Context, source *Client, plan admincall.LinkPlan, timeout time.Duration) *LinkCheck {
	s := survey{here: svc.client, source: source, LinkCheck: &LinkCheck{SourceID: plan.SourceID, Chronik: plan.Chronik,
		Topics: []CheckedTopic{}, Groups: -1, ACLs: -1, NeededBytes: -1, FreeBytes: -1, Findings: []LinkFinding{}}}
	for _, t := range plan.Topics {
		s.Topics = append(s.Topics, CheckedTopic{t, -1})
		if t.Problem != "" {
			s.Add(Critical, "topics that would not be mirrored", "remove the cause, or leave them out with --exclude",
				t.Name+": "+t.Problem)
		}
		if t.Demoted {
			s.Add(Warning, "topics that would become read-only here, since the source has promoted its mirrors of them",
				"if this cluster is to stay their primary, leave them out with --exclude", t.Name)
		}
	}
	s.addChecklist(plan.Checklist)
	if !plan.Previewed {
		s.Add(Warning, "checks that need a newer release of the cluster", "upgrade it, or use that release's command",
			"configs, ACLs, users and quotas")
	}
	run := func(what string, step func(context.Context) error) bool {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		err := step(ctx)
		if err != nil {
			s.Add(Warning, "checks that could not be completed", "this command itself must reach the source, with "+
				"Describe and DescribeConfigs on its cluster; a large source needs a higher --timeout", what+": "+err.Error())
		}
		return err == nil
	}
	if !run("sizes, formats and transactions", s.findTopics) {
		return s.LinkCheck
	}
	if len(s.topics) > 0 { // kadm treats an empty list as all topics
		run("disk space", s.checkSpace)
		run("configs", s.checkConfigs)
		run("message formats", s.checkFormats)
		run("transactional producers", s.checkProducers)
	}
	run("API versions", s.checkAPIs)
	run("groups", s.countGroups)
	run("ACLs", s.countACLs)
	return s.LinkCheck
}

func (s *survey) findTopics(ctx context.Context) error {
	if err := s.source.Cluster.CheckID(ctx, s.SourceID); err != nil {
		return fmt.Errorf("cannot use the source from this machine: %w", err)
	}
	m, err := s.source.Metadata(ctx)
	s.topics = kadm.TopicDetails{}
	for _, t := range s.Topics {
		if d, ok := m.Topics[t.Name]; ok && t.Problem == "" {
			s.topics[t.Name] = d
		}
	}
	return err
}

func (s *survey) checkSpace(ctx context.Context) error {
	sizes := s.source.Topics.sizes(ctx, s.topics.TopicsSet())
	needed := int64(0)
	unknown := 0
	for i, t := range s.Topics {
		d, mirrored := s.topics[t.Name]
		size := Summarize(d, sizes).SizeBytes
		s.Topics[i].SizeBytes = size
		if !mirrored || t.Existing {
			continue
		}
		if size < 0 {
			unknown++
		}
		for index := range d.Partitions {
			size := sizes[TopicPartition{t.Name, index}]
			needed, s.largest = needed+size*int64(t.ReplicationFactor), max(s.largest, size)
		}
	}
	v := &View{}
	if err := s.here.Cluster.loadTopics(ctx, v); err != nil {
		return err
	}
	s.here.Cluster.loadDisks(ctx, v)
	s.judgeSpace(needed, v.Nodes)
	if unknown > 0 {
		return fmt.Errorf("the source does not report the size of %d of the topics", unknown)
	}
	s.NeededBytes = needed
	if s.FreeBytes < 0 {
		return errors.New("no node reports its free disk space")
	}
	return nil
}

// judgeSpace adds a finding for each node that is short of disk space for its share, and sums up FreeBytes. It assumes that
// replicas are spread evenly, so the smallest disk decides.
func (s *survey) judgeSpace(needed int64, nodes []*NodeView) {
	const advice = "add disk space or nodes, shorten the retention at the source, or move fewer topics with --topics"
	for _, n := range nodes {
		if n.Usable < 0 {
			continue
		}
		s.FreeBytes = max(s.FreeBytes, 0) + n.Usable
		share := max(needed/int64(len(nodes)), s.largest)
		item := fmt.Sprintf("node %d needs about %d MiB, and has %d MiB free", n.ID, share>>20, n.Usable>>20)
		if share > n.Usable {
			s.Add(Critical, "the topics do not fit", advice, item)
		} else if share > n.Usable/5*4 {
			s.Add(Warning, "the topics would take over 80 % of the free disk space", advice, item)
		}
	}
}

func (s *survey) addOldFormat(item string) {
	s.Add(Critical, "message formats from before Kafka 0.11, at which a mirror stops",
		"raise message.format.version and let these records expire, or copy the topics with MirrorMaker 2", item)
}

func oldFormatVersion(version string) bool {
	return strings.HasPrefix(version, "0.") && !strings.HasPrefix(version, "0.11")
}

func (s *survey) checkConfigs(ctx context.Context) error {
	topics, err := s.source.adm.DescribeTopicConfigs(ctx, s.topics.Names()...)
	for _, t := range topics {
		err = cmp.Or(err, t.Err)
		for _, x := range t.Configs {
			switch value := x.MaybeValue(); {
			case x.Key == "message.format.version" && oldFormatVersion(value):
				s.addOldFormat(t.Name + ": message.format.version=" + value)
			case x.Key == "remote.storage.enable" && value == "true":
				s.Add(Warning, "tiered topics, whose remote data is copied too, but not counted above",
					"allow for its size, or set remote.storage.enable on the mirrors", t.Name)
			}
		}
	}
	return err
}

// checkFormats looks for old message formats in each partition's oldest batch, which also verifies Read permission.
func (s *survey) checkFormats(ctx context.Context) error {
	parts := partitionsOf(s.topics.TopicsSet())
	starts, err := s.source.Records.listOffsets(ctx, parts, earliest, readUncommitted)
	formats, errs := make([]int8, len(parts)), make([]error, len(parts))
	parallel(len(parts), concurrency, func(i int) {
		p := parts[i]
		formats[i] = currentFormat
		if start, ok := starts[p]; ok {
			formats[i], errs[i] = s.source.Links.formatAt(ctx, s.topics[p.Topic], p.Partition, start)
		}
	})
	for i, p := range parts {
		switch {
		case errors.Is(errs[i], kerr.TopicAuthorizationFailed):
			if p.Partition == 0 {
				s.Add(Critical, "topics that the link's user may not read", "allow Read on them at the source", p.Topic)
			}
		case errs[i] != nil:
			err = cmp.Or(err, fmt.Errorf("%s: %w", p, errs[i]))
		case formats[i] < currentFormat:
			s.addOldFormat(fmt.Sprintf("%s: format %d at offset %d", p, formats[i], starts[p]))
		}
	}
	return err
}

const currentFormat = 2

// formatAt returns the magic byte of the batch at an offset, which all formats have in the same place.
func (svc *LinkService) formatAt(ctx context.Context, t kadm.TopicDetail, partition int32, offset int64) (int8, error) {
	const magicAt = 16
	p, err := svc.client.Records.fetchOne(ctx, fetchOf(t, partition, offset, 1, false))
	if len(p.RecordBatches) > magicAt {
		return int8(p.RecordBatches[magicAt]), nil
	}
	return currentFormat, err
}

func (s *survey) checkProducers(ctx context.Context) error {
	topics, err := s.source.adm.DescribeProducers(ctx, s.topics.TopicsSet())
	listed, _ := s.source.adm.ListTransactions(ctx, nil, nil) // only for the names; Kafka 2.8 lacks it
	names := map[int64]string{}
	for _, t := range listed {
		names[t.ProducerID] = t.TxnID
	}
	for _, t := range topics.Sorted() {
		writers := map[string]bool{}
		for _, partition := range t.Partitions {
			err = cmp.Or(err, partition.Err)
			for id, p := range partition.ActiveProducers {
				if p.CoordinatorEpoch >= 0 || p.CurrentTxnStartOffset >= 0 || names[id] != "" {
					writers[cmp.Or(names[id], fmt.Sprint("producer ", id))] = true
				}
			}
		}
		for _, name := range sortedKeys(writers) {
			s.Add(Warning, "transactional producers, whose writes cannot be forwarded",
				"stop each such application, promote its output topics together, and start it here", t.Topic+": "+name)
		}
	}
	return err
}

func (s *survey) countGroups(ctx context.Context) error {
	groups, err := s.source.Groups.List(ctx)
	if err == nil {
		s.Groups = len(groups)
	}
	return err
}

func (s *survey) countACLs(ctx context.Context) error {
	acls, err := s.source.Access.ACLs(ctx, acl.Filter{Resource: acl.AnyResource, Pattern: acl.AnyPattern, Operation: acl.AnyOperation,
		Permission: acl.AnyPermission})
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return err
	}
	s.ACLs = len(acls)
	return nil
}
