package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/quota"
)

// QuotaChange sets or removes one quota.
type QuotaChange struct {
	Key    string
	Value  float64
	Remove bool
}

// SetQuotas changes the quotas of one entity.
func (svc *AccessService) SetQuotas(ctx context.Context, e quota.Entity, changes []QuotaChange) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	for _, typ := range quota.Types {
		if p := e.Part(typ); p.Set {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: typ, Name: p.Nullable()})
		}
	}
	for _, x := range changes {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: x.Key, Value: x.Value, Remove: x.Remove})
	}
	req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}}
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil && len(resp.Entries) > 0 {
		err = aclRefusal(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage, "AlterConfigs")
	}
	if err != nil {
		return fmt.Errorf("cannot set quotas: %w", err)
	}
	return nil
}

// Quotas returns the quotas of the entities that have the parts of e. The zero Entity selects all.
func (svc *AccessService) Quotas(ctx context.Context, e quota.Entity) (quota.Set, error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	for _, typ := range quota.Types {
		x := kmsg.DescribeClientQuotasRequestComponent{EntityType: typ, Match: e.Part(typ).Nullable()}
		if x.Match == nil {
			x.MatchType = kmsg.QuotasMatchTypeDefault
		}
		if e.Part(typ).Set {
			req.Components = append(req.Components, x)
		}
	}
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil {
		err = aclRefusal(resp.ErrorCode, resp.ErrorMessage, "DescribeConfigs")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list quotas: %w", err)
	}
	all := quota.Set{}
	for _, x := range resp.Entries {
		var entity quota.Entity
		for _, part := range x.Entity {
			if p := entity.Part(part.Type); p != nil {
				*p = quota.PartOf(part.Name)
			}
		}
		all[entity] = map[string]float64{}
		for _, v := range x.Values {
			all[entity][v.Key] = v.Value
		}
	}
	return all, nil
}
