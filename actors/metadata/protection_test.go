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

func TestTieredDataIsProtectedOnANodeWithoutAStore(t *testing.T) {
	d := &decider{im: draft(emptyImage()), broker: config.Default()}
	d.im.ObjectStore = &cluster.ObjectStore{}
	next := map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
	for _, enabled := range []string{"true", "false"} {
		for _, protected := range []string{"true", "false"} {
			old := map[string]string{"remote.storage.enable": enabled, "remote.log.copy.disable": "true",
				config.DeletionProtection: protected}
			if err := d.validateTiering(old, next); (err != nil) != (protected == "true") {
				t.Errorf("from %v: %v", old, err)
			}
		}
	}
}
