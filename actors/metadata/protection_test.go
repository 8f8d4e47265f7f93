package metadata

import (
	"slices"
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

func TestListenerConfigsNeedLevel4(t *testing.T) {
	for name, need := range map[string]cluster.FeatureLevel{"max.connections": cluster.Level3,
		"num.io.threads": cluster.Level3, "listener.name.a.max.connections": cluster.Level4, "ssl.protocol": cluster.Level4} {
		for _, level := range []cluster.FeatureLevel{cluster.Level3, cluster.Level4} {
			d := &decider{im: draft(newLeader(t, 1).image), broker: config.Default()}
			d.im.Levels[cluster.ChronikVersion] = int16(level)
			code, text := d.alter(&message.AlterResource{Type: resourceBroker, Name: "1",
				Ops: []message.AlterConfig{{Key: name, Value: new("7")}}})
			if (code == kerror.None) != (level >= need) {
				t.Errorf("%s at level %d: %v %s", name, level, code, text)
			}
		}
	}
}

func TestCopyRatesNeedLevel7(t *testing.T) {
	for _, c := range []struct {
		name, value string
		need        cluster.FeatureLevel
	}{
		{"autopilot.move.bytes.per.second", "67108864", cluster.Level6},
		{"autopilot.move.bytes.per.second", "67108865", cluster.Level7},
		{"replica.copy.max.bytes.per.second", "1048576", cluster.Level7},
	} {
		for _, level := range []cluster.FeatureLevel{cluster.Level6, cluster.Level7} {
			d := &decider{im: draft(newLeader(t, 1).image), broker: config.Default()}
			d.im.Levels[cluster.ChronikVersion] = int16(level)
			code, text := d.alter(&message.AlterResource{Type: resourceBroker,
				Ops: []message.AlterConfig{{Key: c.name, Value: &c.value}}})
			if (code == kerror.None) != (level >= c.need) {
				t.Errorf("%s=%s at level %d: %v %s", c.name, c.value, level, code, text)
			}
		}
	}
}

func TestAutopilotConfigsAreInvalidBelowLevel4(t *testing.T) {
	ops := []message.AlterConfig{{Key: "autopilot.voters", Value: new("3")}, {Key: "backup.verify.interval.ms", Value: new("0")}}
	for i, want := range []kerror.Code{kerror.InvalidRequest, kerror.UnsupportedVersion} {
		d := &decider{im: draft(emptyImage()), broker: config.Default()}
		d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level3)
		code, text := d.alter(&message.AlterResource{Type: resourceBroker, Ops: ops[:i+1]})
		if code != want || text != d.im.Require(cluster.Level4, ops[i].Key).Error() {
			t.Errorf("%s: %v %s", ops[i].Key, code, text)
		}
	}
}

func TestRestoredConfigsNeedTheirLevel(t *testing.T) {
	from := emptyImage()
	from.Topics["t"] = &cluster.Topic{Configs: map[string]string{config.DeletionProtection: "true", config.DeliveryDelay: "1"}}
	from.GroupConfigs["g"] = map[string]string{config.DeadLetterTopic: "dlq.g", config.DeadLetterHeaders: "true"}
	from.BrokerConfigs[""] = map[string]string{config.FetchCacheBytes: "0"}
	want := []config.Need{{Level: 7, Feature: config.DeadLetterHeaders}, {Level: 5, Feature: config.DeliveryDelay}}
	if got := restoredNeeds(from); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
