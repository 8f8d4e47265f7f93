package api

import (
	"net/netip"

	"chronik/protocol/config"
)

// rackLookup caches the rack of a connection's address for one broker configuration.
type rackLookup struct {
	config *config.Broker
	rack   string
}

// mappedRack returns the rack that client.racks gives the client's address, or "".
func (c *Call) mappedRack() string {
	cfg := c.Config()
	if len(cfg.ClientRacks) == 0 {
		return ""
	}
	if c.Client.mapped.config != cfg {
		addr, _ := netip.ParseAddr(c.Client.Address()) // an in-process client has none, and is in no subnet
		c.Client.mapped = rackLookup{cfg, cfg.ClientRacks.Of(addr)}
	}
	return c.Client.mapped.rack
}
