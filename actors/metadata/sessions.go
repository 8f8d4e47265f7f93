package metadata

import (
	"encoding/json"

	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

// alterSessions decides CmdAlterSessions.
func (d *decider) alterSessions(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "storing a console session"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c cluster.SessionChange
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	entries, err := d.im.Sessions.Decide(c)
	if err != nil {
		return refuse(kerror.PolicyViolation, err.Error()), nil
	}
	if len(entries) > 0 {
		d.add(record{Sessions: entries})
	}
	return decision{}, nil
}
