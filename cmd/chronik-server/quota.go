package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/quota"
)

const quotaUsage = `chronik-server quota COMMAND [OPTIONS]

Manages client quotas through the Kafka API of any node. Each node enforces a quota on its own.

  set KEY=VALUE…  set quotas of one entity; the value none removes one
  list            list the quotas of the entities that have the given parts

Keys
  producer_byte_rate        bytes per second
  consumer_byte_rate        bytes per second
  request_percentage        percent of one core's time
  controller_mutation_rate  partitions created or deleted per second
  connection_creation_rate  new connections per second; only for an IP address

Entity: a user, a client id, both, or an IP address. A default applies to each name that has no quota of its own.
  --user NAME, --default-user
  --client-id ID, --default-client-id
  --ip ADDRESS, --default-ip

Options
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  -o, --output table|json           output format (default: table)

Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

func quotaCommand() *cli.Command {
	defaults := []string{"default-user", "default-client-id", "default-ip"}
	return accessCommands("quota", "manage client quotas", quotaUsage,
		accessCommand{"set", "set quotas", "KEY=VALUE…", (*operator).setQuotas, quota.Types, defaults},
		accessCommand{"list", "list quotas", "", (*operator).listQuotas, quota.Types, defaults})
}

func quotaEntity(c *cli.Context) (e quota.Entity, err error) {
	for _, typ := range quota.Types {
		switch {
		case c.IsSet(typ) && c.Bool("default-"+typ):
			return e, term.Usage("--%s excludes --default-%s", typ, typ)
		case c.IsSet(typ):
			*e.Part(typ) = quota.Named(c.String(typ))
		case c.Bool("default-" + typ):
			*e.Part(typ) = quota.Default
		}
	}
	if strings.HasPrefix(e.User.Name, "User:") {
		return e, term.Usage("--user takes the name without User:")
	}
	if e == (quota.Entity{}) && c.Command.Name == "list" {
		return e, nil
	}
	if err := e.Validate(); err != nil {
		return e, term.Usage("%v", err)
	}
	return e, nil
}

func (o *operator) setQuotas(c *cli.Context) error {
	e, err := quotaEntity(c)
	if err != nil {
		return err
	}
	var change kmsg.AlterClientQuotasRequestEntry
	for _, typ := range quota.Types {
		if p := e.Part(typ); p.Set {
			change.Entity = append(change.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: typ, Name: p.Nullable()})
		}
	}
	for _, word := range c.Args().Slice() {
		key, text, _ := strings.Cut(word, "=")
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: 1, Remove: text == "none"}
		if !op.Remove {
			if op.Value, err = strconv.ParseFloat(text, 64); err != nil {
				return term.Usage("invalid quota %q; write KEY=NUMBER or KEY=none, as in producer_byte_rate=1000000", word)
			}
		}
		if err := e.Check(key, op.Value); err != nil {
			return term.Usage("%v", err)
		}
		change.Ops = append(change.Ops, op)
	}
	resp, err := request[*kmsg.AlterClientQuotasResponse](o,
		&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{change}})
	if err == nil && len(resp.Entries) > 0 {
		err = aclRefusal(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage, "AlterConfigs")
	}
	if err != nil {
		return fmt.Errorf("cannot set quotas: %w", err)
	}
	set := quota.Entry{Entity: e, Values: map[string]float64{}}
	for _, op := range change.Ops {
		if !op.Remove {
			set.Values[op.Key] = op.Value
		}
	}
	return o.printQuotas(c, quota.Set(nil).With(set))
}

func (o *operator) listQuotas(c *cli.Context) error {
	e, err := quotaEntity(c)
	if err != nil {
		return err
	}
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
	resp, err := request[*kmsg.DescribeClientQuotasResponse](o, req)
	if err == nil {
		err = aclRefusal(resp.ErrorCode, resp.ErrorMessage, "DescribeConfigs")
	}
	if err != nil {
		return fmt.Errorf("cannot list quotas: %w", err)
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
	return o.printQuotas(c, all)
}

// quotaView is an entity in the output of the commands. A null name is the default.
type quotaView struct {
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}

func (o *operator) printQuotas(c *cli.Context, quotas quota.Set) error {
	views, rows := []quotaView{}, [][]string{{"ENTITY", "QUOTA", "VALUE"}}
	for _, e := range quotas.Entries() {
		v := quotaView{map[string]*string{}, e.Values}
		for _, typ := range quota.Types {
			if p := e.Entity.Part(typ); p.Set {
				v.Entity[typ] = p.Nullable()
			}
		}
		views = append(views, v)
		for _, key := range slices.Sorted(maps.Keys(e.Values)) {
			rows = append(rows, []string{e.Entity.String(), key, strconv.FormatFloat(e.Values[key], 'f', -1, 64)})
		}
	}
	if c.String("output") == "json" {
		return term.WritePrintableJSON(o.out, views)
	}
	return printRows(o.out, rows)
}
