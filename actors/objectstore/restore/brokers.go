package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// Broker is an initial node of the restored cluster that hosts partitions.
type Broker struct {
	ID       kafka.NodeID
	Settings *config.Excerpt
}

// Brokers returns how many brokers to wait for, if the voters do not list them. Fewer would lower replication factors.
func (p *Plan) Brokers() int { return cmp.Or(p.settings.RestoreBrokers, p.image.Brokers(), 1) }

// UseBrokers checks the brokers' settings and bases the plan on them. A controller's settings do not govern clients or records.
func (p *Plan) UseBrokers(brokers []Broker) error {
	for _, b := range brokers {
		if err := p.check(b.Settings); err != nil {
			return fmt.Errorf("node %d: %w", b.ID, err)
		}
	}
	p.brokers = brokers
	return nil
}

// check rejects settings that would delete restored records or expose them to everyone, as after the loss of a config file.
func (p *Plan) check(settings *config.Excerpt) error {
	if err := p.recorded.Check(settings.Effective(nil)); err != nil {
		return err
	}
	if p.lacksGroupsClaim(settings) && !p.settings.RestoreUnsecured {
		return fmt.Errorf("the cluster took groups from tokens, and this node would apply each Deny for a group to all tokens; set %s, "+
			"or add --restore-unsecured on every node", config.KeyGroupsClaim)
	}
	secured := p.image.Security
	closed := secured != nil && secured.Closed // `cluster secure` needs no settings
	if p.settings.RestoreUnsecured || closed {
		return nil
	}
	if err := p.recorded.CheckAccess(settings, secured == nil && len(p.image.Rules().ACLs.All()) > 0); err != nil {
		return fmt.Errorf("%w, or add --restore-unsecured on every node", err)
	}
	return nil
}

func (p *Plan) lacksGroupsClaim(settings *config.Excerpt) bool {
	return p.image.HasClaimSetting(&config.Access{}) && settings.Effective(nil).Access.GroupsClaim == "" &&
		slices.ContainsFunc(p.image.Rules().ACLs.All(), acl.ACL.DeniesGroup)
}

// overrides returns the configs that a topic needs to behave as it did, on any of the brokers.
func (p *Plan) overrides() map[string]string {
	out := map[string]string{}
	for _, b := range p.brokers {
		maps.Copy(out, p.recorded.Overrides(b.Settings.Effective(p.image.BrokerConfigs[""])))
	}
	return out
}
