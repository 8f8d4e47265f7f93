package metadata

import (
	"encoding/json"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// recordFile decides CmdRecordFile.
func (d *decider) recordFile(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level6, "recording an applied file"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var f cluster.AppliedFile
	if err := json.Unmarshal(body, &f); err != nil {
		return decision{}, err
	}
	before := d.im.AppliedFiles
	d.add(record{AppliedFile: &f})
	applied := slices.Contains(before.Digests, f.Digest)
	return decision{body: message.FileRecorded{Applied: applied, New: !applied && before.Complete}}, nil
}
