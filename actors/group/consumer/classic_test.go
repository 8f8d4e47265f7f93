package consumer

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
)

// TestManyClassicProtocols: finding the assignment protocols that many members have in common is fast
// enough.
func TestManyClassicProtocols(t *testing.T) {
	g, req := NewGroup(), kmsg.NewPtrJoinGroupRequest()
	req.ProtocolType = ProtocolType
	for _, name := range []string{"a", "b"} {
		m := &Member{ID: name, Profile: Profile{Classic: &Classic{Protocols: []ClassicProtocol{{Name: "range"}}}}}
		for i := range 200_000 {
			m.Classic.Protocols = append(m.Classic.Protocols, ClassicProtocol{Name: name + strconv.Itoa(i)})
			p := kmsg.NewJoinGroupRequestProtocol()
			p.Name = "c" + strconv.Itoa(i)
			req.Protocols = append(req.Protocols, p)
		}
		g.Members[name] = m
	}
	g.Members["modern"] = &Member{ID: "modern"}
	pace.Check(t, "comparing 200,000 protocols", 10_000_000, func() {
		if g.supports(req) {
			t.Error("a member may join that has nothing in common with others")
		}
		req.Protocols[7].Name = "range"
		if !g.supports(req) {
			t.Error("a member may not join that knows what all know")
		}
	})
}
