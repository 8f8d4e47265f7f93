package admin

import (
	"cmp"
	"context"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// ConfirmExpiry lets data expire by the nodes' own value of an inherited setting, by their "clock", or by the
// "configs" after a repair. It reports whether a node was waiting for that.
func (svc *RetentionService) ConfirmExpiry(ctx context.Context, subject string) (changed bool, err error) {
	r, err := onAnyNode(ctx, svc.client, admincall.ConfirmExpiry, admincall.ConfirmExpiryRequest{Subject: subject})
	return r.Changed, err
}

// ExpiryPlan is what ConfirmExpiry would do.
type ExpiryPlan struct {
	Subject string `json:"subject"`
	Needed  bool   `json:"needed"`
	From    string `json:"from"`
	To      string `json:"to"`
	// Records has, by topic, how many records may expire now at most; -1 if that is unknown.
	Records  map[string]int64 `json:"records"`
	Deletion *Deletion        `json:"deletion"`
}

// PlanExpiry looks at what ConfirmExpiry would give up, in the topics that the caller may describe.
func (svc *RetentionService) PlanExpiry(ctx context.Context, subject string) (*ExpiryPlan, error) {
	setting := config.Inheritable(subject)
	if setting == "" && subject != "clock" && subject != cluster.ConfirmConfigs {
		return nil, fail(ErrInvalid,
			`%q is not a retention setting; use the name from doctor's finding, "clock" or "configs"`, subject)
	}
	r, err := onAnyNode(ctx, svc.client, admincall.ConfirmExpiry, admincall.ConfirmExpiryRequest{Subject: subject, DryRun: true})
	if err != nil {
		return nil, err
	}
	p := &ExpiryPlan{Subject: cmp.Or(setting, subject), Needed: r.Changed, From: r.From, To: r.To,
		Records: map[string]int64{}, Deletion: newDeletion()}
	ofRecords := setting == "" || setting == "log.cleaner.enable" || config.AffectsDeletion(setting)
	// The pause after a repair also ends without a confirmation, when its report is deleted.
	mayExpire := p.Needed || subject == cluster.ConfirmConfigs
	if !mayExpire || !ofRecords {
		return p, nil
	}
	p.Deletion, err = svc.PreviewDeletion(ctx, Changes{Confirm: p.Subject})
	if err != nil {
		return nil, err
	}
	for _, t := range p.Deletion.Topics {
		p.Records[t.Topic] = t.Records
	}
	return p, nil
}
