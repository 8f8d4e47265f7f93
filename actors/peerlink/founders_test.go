package peerlink

import "testing"

func TestEmptyControllerAcceptsItsOwnMembers(t *testing.T) {
	t.Parallel()
	me := &Hello{Node: 11, Bootstrap: true, Peers: []PeerAddr{{12, "c12:5001"}, {13, "c13:5001"}}}
	me.Row.ControllerOnly = true
	for name, c := range map[string]struct {
		member   Hello
		accepted bool
	}{
		"a broker that joined":           {Hello{Node: 1}, true},
		"a broker with the same list":    {Hello{Node: 1, Peers: []PeerAddr{{11, "c11:5001"}, {12, "c12:5001"}, {13, "c13:5001"}}}, true},
		"a broker with an older list":    {Hello{Node: 1, Peers: []PeerAddr{{11, "c11:5001"}}}, true},
		"a controller with another list": {Hello{Node: 12, Peers: []PeerAddr{{11, "c11:5001"}, {13, "x13:5001"}}}, false},
	} {
		c.member.ClusterID = "cluster"
		if why := otherFounders(me, &c.member); (why == "") != c.accepted {
			t.Errorf("%s: accepted should be %v; the reason is %q", name, c.accepted, why)
		}
	}
}
