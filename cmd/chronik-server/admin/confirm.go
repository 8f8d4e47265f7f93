package admin

import (
	"cmp"
	"context"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// ConfirmExpiry resumes data expiry that is waiting for an operator's confirmation. subject names what is confirmed: an
// inherited setting (the nodes' own value then applies), "clock" for the nodes' clocks, or "configs" for the configs after a
// repair. It reports whether a node was waiting for this confirmation.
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
	// Records maps each topic to the maximum number of records that may expire now, or -1 if unknown.
	Records  map[string]int64 `json:"records"`
	Deletion *Deletion        `json:"deletion"`
}

// PlanExpiry previews the data that ConfirmExpiry would let expire, in the topics that the caller may describe.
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
