package restore

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// `cluster secure` restores all other access control without settings.
func TestRestoreNeedsTheGroupsClaim(t *testing.T) {
	lost := &config.Settings{Kafka: map[string]string{config.KeyGroupsClaim: "groups"}}
	im := &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: 6}, Security: &cluster.Security{Closed: true},
		Nodes:  map[kafka.NodeID]*cluster.Node{1: {Settings: cluster.EncodeSettings(lost.Shared())}},
		Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(acl.ACL{Principal: "Group:guests", Permission: acl.Deny})}}
	empty := &config.Settings{Kafka: map[string]string{config.KeyGroupsClaim: ""}}
	for s, refused := range map[*config.Settings]bool{{}: true, empty: true, lost: false, {RestoreUnsecured: true}: false} {
		if err := (&Plan{settings: s, image: im}).check(s.Excerpt()); (err != nil) != refused {
			t.Errorf("%v, unsecured %v: %v", s.Kafka, s.RestoreUnsecured, err)
		}
	}
}
