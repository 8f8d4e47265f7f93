package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// ConfirmExpiry lets data expire by the nodes' own value of an inherited setting, by their "clock", or by the
// "configs" after a repair. It reports whether a node was waiting for that.
func (c *Client) ConfirmExpiry(ctx context.Context, subject string) (changed bool, err error) {
	r, err := onAnyNode(ctx, c, admincall.ConfirmExpiry, admincall.ConfirmExpiryRequest{Subject: subject})
	return r.Changed, err
}

// ExpiryPlan is what ConfirmExpiry would do.
type ExpiryPlan struct {
	Subject string `json:"subject"`
	Needed  bool   `json:"needed"`
	From    string `json:"from"`
	To      string `json:"to"`
	// Records has, by topic, how many records may expire now at most; -1 if that is unknown.
	Records map[string]int64 `json:"records"`
}

// PlanExpiry looks at what ConfirmExpiry would give up, in the topics that the caller may describe.
func (c *Client) PlanExpiry(ctx context.Context, subject string) (*ExpiryPlan, error) {
	setting := config.Inheritable(subject)
	if setting == "" && subject != "clock" && subject != cluster.ConfirmConfigs {
		return nil, fail(ErrInvalid,
			`%q is not a retention setting; use the name from doctor's finding, "clock" or "configs"`, subject)
	}
	r, err := onAnyNode(ctx, c, admincall.ConfirmExpiry, admincall.ConfirmExpiryRequest{Subject: subject, DryRun: true})
	if err != nil {
		return nil, err
	}
	p := &ExpiryPlan{Subject: cmp.Or(setting, subject), Needed: r.Changed, From: r.From, To: r.To,
		Records: map[string]int64{}}
	ofRecords := setting == "" || strings.HasPrefix(setting, "log.")
	// The pause after a repair also ends without a confirmation, when its report is deleted.
	mayExpire := p.Needed || subject == cluster.ConfirmConfigs
	if !mayExpire || !ofRecords {
		return p, nil
	}
	return p, c.countExpiring(ctx, p, r.Now)
}

func (c *Client) countExpiring(ctx context.Context, p *ExpiryPlan, now int64) error {
	m, err := c.Metadata(ctx)
	if err != nil {
		return err
	}
	m.Topics.FilterInternal()
	described, err := c.adm.DescribeTopicConfigs(ctx, m.Topics.Names()...)
	if err != nil {
		return fmt.Errorf("cannot describe topic configs: %w", err)
	}
	affected := map[Position][]TopicPartition{}
	for _, t := range described {
		parts, err := selectPartitions(m.Topics[t.Name], nil)
		offline := slices.ContainsFunc(m.Topics[t.Name].Partitions.Sorted(),
			func(d kadm.PartitionDetail) bool { return d.Leader < 0 })
		switch at := p.reach(t.Configs, now); {
		case t.Err == nil && at == Start():
		case t.Err != nil, err != nil, offline:
			p.Records[t.Name] = -1
		default:
			affected[at] = append(affected[at], parts...)
		}
	}
	for at, parts := range affected {
		spans, err := c.locate(ctx, parts, at, readUncommitted)
		for _, part := range parts {
			p.Records[part.Topic] += spans[part].at - spans[part].start
			if err != nil {
				p.Records[part.Topic] = -1
			}
		}
	}
	maps.DeleteFunc(p.Records, func(_ string, n int64) bool { return n == 0 })
	return nil
}

// reach returns the position before which a topic may lose records.
func (p *ExpiryPlan) reach(configs []kadm.Config, now int64) Position {
	changed, values := config.TopicDefault(p.Subject), map[string]string{}
	for _, c := range configs {
		if c.Key == changed && c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			return Start()
		}
		values[c.Key] = c.MaybeValue()
	}
	values[changed] = p.To
	concerns := func(policy, prefix string) bool {
		all := p.Subject == "clock" || p.Subject == cluster.ConfirmConfigs || changed == "cleanup.policy"
		return strings.Contains(values["cleanup.policy"], policy) && (all || strings.HasPrefix(p.Subject, prefix))
	}
	bySize := concerns("delete", "log.retention.bytes") && values["retention.bytes"] != "-1"
	if bySize || concerns("compact", "log.cleaner.") {
		return End()
	}
	ms, err := strconv.ParseInt(values["retention.ms"], 10, 64)
	if err == nil && ms >= 0 && concerns("delete", "log.retention.ms") {
		return AtTime(time.UnixMilli(now - ms))
	}
	return Start()
}
