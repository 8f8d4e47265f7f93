package gate

import (
	"strconv"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// newGroupRig lets the group staff read "staff", and everyone but the group guests read "open".
func newGroupRig(level cluster.FeatureLevel, members acl.Members) *rig {
	staff := allow(read, "staff")
	open := allow(read, "open")
	guests := allow(read, "open")
	staff.Principal, open.Principal = "Group:staff", acl.Everyone
	guests.Principal, guests.Permission = "Group:guests", acl.Deny
	r := newRig(cluster.Access{ACLs: (*acl.Set)(nil).With(staff, open, guests), Members: members})
	r.gate.View.Image().Levels = map[string]int16{cluster.ChronikVersion: int16(level)}
	return r
}

func TestGroupsApplyOnlyOnceTheyAreSetUp(t *testing.T) {
	t.Parallel()
	both, unset := acl.ClaimOf("Group:guests", "Group:staff"), acl.Claim{Unknown: acl.ByNoClaimSetting}
	for name, c := range map[string]struct {
		level       cluster.FeatureLevel
		here, there string // the setting on this node and on another
		claim       acl.Claim
		staff, open bool
	}{
		"an upgrade alone":         {cluster.Level6, "", "", unset, false, true},
		"an older release remains": {cluster.Level5, "groups", "groups", both, false, true},
		"a token with groups":      {cluster.Level6, "groups", "", both, true, false},
		"a password":               {cluster.Level6, "groups", "groups", acl.Claim{}, false, true},
		"only another node has it": {cluster.Level6, "", "groups", unset, false, false},
	} {
		r, who := newGroupRig(c.level, nil), alice
		r.gate.Config().Access.GroupsClaim, who.Claim = c.here, c.claim
		other := config.Settings{Kafka: map[string]string{config.KeyGroupsClaim: c.there}}
		r.gate.View.Image().Nodes[2].Settings = cluster.EncodeSettings(other.Shared())
		r.gate.View.Image().UpdateTokenGroups()
		if staff, open := r.gate.Permits(who, read, "staff"), r.gate.Permits(who, read, "open"); staff != c.staff || open != c.open {
			t.Errorf("%s: staff %v, open %v", name, staff, open)
		}
	}
}

func TestCachedDecisionsFollowTheGroups(t *testing.T) {
	t.Parallel()
	r := newGroupRig(cluster.Level6, acl.Members{alice.Principal: {"Group:staff"}})
	cache := &Cache{}
	who := alice
	r.gate.Config().Access.GroupsClaim = "groups"
	expect := func(step string, want bool) {
		if grant := r.gate.Begin(who, []Permission{read}, cache); grant.Need(read, "staff") != want {
			t.Errorf("%s: allowed is %v", step, !want)
		}
	}
	expect("a stored member", true)
	r.publish(cluster.Access{ACLs: r.gate.View.Image().Rules().ACLs})
	expect("after the removal", false)
	cache, who.Claim = &Cache{}, acl.ClaimOf("Group:staff")
	expect("with a token that lists the group", true)
	who.Claim = acl.ClaimOf("Group:other")
	expect("with the next token", false)
}

func TestGroupsAreDecidedWithoutAllocating(t *testing.T) {
	for _, claim := range []acl.Claim{acl.ClaimOf("Group:a", "Group:staff"), {Unknown: acl.ByNoClaim}} {
		r := newGroupRig(cluster.Level6, acl.Members{alice.Principal: {"Group:staff"}})
		cache := &Cache{}
		who := alice
		r.gate.View.Image().Nodes[2].Settings = cluster.Settings(`{` + strconv.Quote(config.KeyGroupsClaim) + `:"x"}`)
		r.gate.View.Image().UpdateTokenGroups()
		who.Claim = claim
		declared := []Permission{read}
		allocations := testing.AllocsPerRun(10, func() {
			r.gate.View.Image().Index++ // empties the cache
			if grant := r.gate.Begin(who, declared, cache); !grant.Need(read, "staff") {
				t.Error("denied")
			}
		})
		if allocations > 0 && !suite.Race {
			t.Errorf("%+v: %v allocations", claim, allocations)
		}
	}
}
