package clustercmd

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
)

func TestWhatIf(t *testing.T) {
	for _, x := range []struct {
		lose   string
		change func(*admin.View)
		want   string
	}{
		{"rack:c", nil, "[3] available [] yes 100"},
		{"rack:a,node:1", nil, "[1 4] available [{t-1 [1 2 4] no in-sync majority false}] yes 300"},
		{"1,2,4", nil, "[1 2 4] no in-sync majority [{t-0 [1 2 3] no in-sync majority false} {t-1 [1 2 4] all replicas lost false}] no"},
		{"3", func(v *admin.View) { v.Planning.MinInSync["t"] = 3 }, "[3] available [{t-0 [1 2 3] below min.insync.replicas false}] yes"},
		{"3", func(v *admin.View) { v.Nodes[0].Why = "down" }, "[3] no in-sync majority [{t-0 [1 2 3] no in-sync majority false}] yes"},
		{"5", func(v *admin.View) { v.Parts[0].InSync = []int32{1} }, "[5] available [{t-0 [1 2 3] no in-sync majority true}] yes 0"},
		{"3", func(v *admin.View) { v.Parts[0].Size = 950 }, "[3] available [] no 0"},
		{"3", func(v *admin.View) { v.Parts[0].Measured = false }, "[3] available [] unknown"},
		{"3", func(v *admin.View) { v.Nodes[3].Total, v.Nodes[4].Total = -1, -1 }, "[3] available [] unknown"},
		{"3", func(v *admin.View) { v.Planning.MinInSync = nil }, "cannot read min.insync.replicas of topic t"},
		{"rack:", nil, `rack "" does not exist; available: a, b, c`},
		{"9", nil, "node 9 does not exist"},
		{"a", nil, `invalid --lose "a"`},
	} {
		v := &admin.View{Planning: admin.Planning{MinInSync: map[string]int{"t": 2}},
			Quorum: admin.QuorumView{Voters: []admin.QuorumMember{{ID: 1}, {ID: 2}, {ID: 3}}}}
		for i, rack := range "abcab" {
			v.Nodes = append(v.Nodes, &admin.NodeView{ID: int32(i + 1), Rack: string(rack), Listed: true, Total: 1000, Usable: 1000})
		}
		for i, ids := range [][]int32{{1, 2, 3}, {1, 2, 4}} {
			v.Parts = append(v.Parts, &admin.PartView{PartitionID: placement.PartitionID{Topic: "t", Index: int32(i)},
				Leader: 2, Replicas: ids, InSync: ids, Size: 100, Measured: true})
		}
		if x.change != nil {
			x.change(v)
		}
		f, err := predict(v, strings.Split(x.lose, ","))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintln(f.Lost, f.Quorum, f.Stopped, f.Room, f.CopyBytes)
		}
		if !strings.HasPrefix(got, x.want) {
			t.Errorf("--lose %s:\n got %s\nwant %s", x.lose, got, x.want)
		}
	}
}
