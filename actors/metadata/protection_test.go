package metadata

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

func TestDeletionProtectionNeedsLevel4(t *testing.T) {
	d := &decider{im: draft(emptyImage()), broker: config.Default()}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level3)
	code, _ := d.alter(&message.AlterResource{Type: resourceTopic, Name: "t",
		Ops: []message.AlterConfig{{Key: config.DeletionProtection, Value: new("true")}}})
	if code != kerror.UnsupportedVersion {
		t.Errorf("at level 3: %v", code)
	}
}
