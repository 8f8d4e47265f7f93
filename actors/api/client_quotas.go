package api

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// describeClientQuotas answers DescribeClientQuotas 0-1 (KIP-546).
func describeClientQuotas(c *Call) {
	req := c.Request.(*kmsg.DescribeClientQuotasRequest)
	components, f := quotaFilter(req)
	if f.code != kerror.None {
		c.Reply(f.whole(req))
		return
	}
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	resp.ErrorMessage, resp.Entries = new(string), []kmsg.DescribeClientQuotasResponseEntry{}
	for _, e := range c.Image().Rules().Quotas.Entries() {
		var x kmsg.DescribeClientQuotasResponseEntry
		matches := true
		for _, typ := range quota.Types {
			part := *e.Entity.Part(typ)
			switch want, named := components[typ]; {
			case !named:
				matches = matches && (!req.Strict || !part.Set)
			case want.MatchType == kmsg.QuotasMatchTypeAny:
				matches = matches && part.Set
			default:
				matches = matches && part == quota.PartOf(want.Match)
			}
			if part.Set {
				x.Entity = append(x.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: typ, Name: part.Nullable()})
			}
		}
		for _, key := range slices.Sorted(maps.Keys(e.Values)) {
			x.Values = append(x.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: e.Values[key]})
		}
		if matches {
			resp.Entries = append(resp.Entries, x)
		}
	}
	c.Reply(resp)
}

type quotaComponents map[string]kmsg.DescribeClientQuotasRequestComponent

// quotaFilter returns the components of a request by entity type, or what is wrong with them.
func quotaFilter(req *kmsg.DescribeClientQuotasRequest) (quotaComponents, failure) {
	out := quotaComponents{}
	invalid := func(text string) failure { return failure{kerror.InvalidRequest, &text} }
	for _, x := range req.Components {
		switch _, twice := out[x.EntityType]; {
		case x.EntityType == "":
			return nil, invalid("The entity type is empty.")
		case !slices.Contains(quota.Types, x.EntityType):
			return nil, failure{kerror.UnsupportedVersion, nullable(unknownEntityType(x.EntityType).Error())}
		case twice:
			return nil, invalid("Entity type " + x.EntityType + " appears more than once in the filter.")
		case x.MatchType < kmsg.QuotasMatchTypeExact || x.MatchType > kmsg.QuotasMatchTypeAny,
			(x.MatchType == kmsg.QuotasMatchTypeExact) != (x.Match != nil):
			return nil, invalid("An exact match needs a name, and the other match types take none.")
		}
		out[x.EntityType] = x
	}
	if _, ip := out[quota.IP]; ip && len(out) > 1 {
		return nil, invalid("An IP address cannot be combined with a user or a client id.")
	}
	return out, failure{}
}

func unknownEntityType(typ string) error {
	return fmt.Errorf("unknown entity type %.100q; use user, client-id or ip", typ)
}

// alterClientQuotas answers AlterClientQuotas 0-1 (KIP-546).
func alterClientQuotas(c *Call) {
	req := c.Request.(*kmsg.AlterClientQuotasRequest)
	changes, problems := make([]message.QuotaChange, len(req.Entries)), make([]error, len(req.Entries))
	count := map[quota.Entity]int{}
	for i := range req.Entries {
		changes[i], problems[i] = quotaChange(&req.Entries[i])
		count[changes[i].Entity]++
	}
	var want message.AlterQuotas
	for i, change := range changes {
		if problems[i] == nil && count[change.Entity] > 1 {
			problems[i] = fmt.Errorf("entity %v appears more than once in the request", change.Entity)
		}
		if problems[i] == nil {
			want.Changes = append(want.Changes, change)
		}
	}
	c.alterAccess(message.CmdAlterQuotas, want, problems, req.ValidateOnly, func(results []message.AccessResult) {
		resp := failure{}.each(req).(*kmsg.AlterClientQuotasResponse)
		for i, r := range results {
			resp.Entries[i].ErrorCode, resp.Entries[i].ErrorMessage = int16(r.Code), nullable(r.Message)
		}
		c.Reply(resp)
	})
}

func quotaChange(e *kmsg.AlterClientQuotasRequestEntry) (change message.QuotaChange, err error) {
	for _, x := range e.Entity {
		part := change.Entity.Part(x.Type)
		if part == nil {
			return message.QuotaChange{}, unknownEntityType(x.Type)
		}
		*part = quota.PartOf(x.Name)
	}
	if err := change.Entity.Validate(); err != nil {
		return change, err
	}
	change.Set = map[string]float64{}
	seen := map[string]bool{}
	for _, op := range e.Ops {
		if seen[op.Key] {
			return change, errors.New("a quota appears more than once for this entity")
		}
		seen[op.Key] = true
		if op.Remove {
			change.Remove = append(change.Remove, op.Key)
		} else if err := change.Entity.Check(op.Key, op.Value); err != nil {
			return change, err
		} else {
			change.Set[op.Key] = op.Value
		}
	}
	return change, nil
}
