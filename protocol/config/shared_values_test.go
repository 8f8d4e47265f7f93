package config

import (
	"maps"
	"testing"
)

// A value that its own node accepts, but the others cannot use, would pause expiry for ever.
func TestEveryAcceptedValueCanBeAgreed(t *testing.T) {
	t.Parallel()
	values := []string{"-1", "0", "1", "2", "1440", "43200", "1048576", "2147483647", "9223372036854775807", "0.5", "1e-9",
		"true", "FALSE", "compact, delete", "LogAppendTime", "zstd", ""}
	for _, name := range BrokerConfigNames() {
		if !IsAgreed(name) {
			continue
		}
		for _, text := range values {
			if _, _, err := acceptBroker(name, text); err != nil {
				continue
			}
			own := (&Settings{Kafka: map[string]string{name: text}}).Shared()
			received := FromRegistered(ToRegistered(own))
			if err := CheckShared(received); err != nil || !maps.Equal(received, own) {
				t.Errorf("%s=%s is registered as %v, and received as %v: %v", name, text, own, received, err)
			}
			if again := canonical(own); !maps.Equal(again, own) {
				t.Errorf("%s=%s is %v in canonical form, and then %v", name, text, own, again)
			}
		}
	}
}

func TestOffsetsRetentionIsAgreedInMinutes(t *testing.T) {
	t.Parallel()
	var members []Member
	for id, registered := range []string{"2592000000", "86400000"} { // as 0.4.0 wrote 30 days and one day
		members = append(members, Member{ID: int32(id), Static: FromRegistered(map[string]string{keyOffsetsRetention: registered})})
	}
	if got := Agree(members, nil).Overrides(1)[keyOffsetsRetention]; got != "43200" {
		t.Errorf("the node with the shorter retention uses %s minutes", got)
	}
	if got, _ := find(brokerRows, keyOffsetsRetention).inForce(Agree(members, nil).Overrides(1)); got != "43200" {
		t.Errorf("clients see %s minutes", got)
	}
	if got := ToRegistered(members[1].Static)[keyOffsetsRetention]; got != "86400000" {
		t.Errorf("one day is registered as %s", got)
	}
}

func TestRegisteredMoveRateIsReadableAtLevel6(t *testing.T) {
	t.Parallel()
	for _, rate := range []string{"67108864", "67108865", neverText} {
		own := (&Settings{Kafka: map[string]string{keyMoveRate: rate, keyCopyRate: rate}}).Shared()
		stored := ToRegistered(own)
		if stored[keyMoveRate] != "67108864" || FromRegistered(stored)[keyMoveRate] != rate {
			t.Errorf("%s is registered as %v", rate, stored)
		}
		stored[keyMoveRate] = "1048576"
		if got := FromRegistered(stored); !maps.Equal(got, map[string]string{keyMoveRate: "1048576"}) {
			t.Errorf("after a change by 0.5.0: %v", got)
		}
	}
}
