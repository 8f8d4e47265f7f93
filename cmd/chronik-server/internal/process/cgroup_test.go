package process

import (
	"testing"
	"testing/fstest"
)

func TestMemoryHigh(t *testing.T) {
	for _, c := range []struct {
		groups, own, parent, top string
		hard, want               int64
	}{
		{"0::/a/b\n", "500\n", "max\n", "", 0, 500},
		{"0::/a/b\n", "500\n", "300\n", "", 900, 300},
		{"0::/a/b\n", "500\n", "max\n", "", 400, 400},
		{"0::/a/b\n", "max\n", "max\n", "", 0, 0},
		{"1:cpu:/x\n0::/\n", "1", "1", "700\n", 0, 700},
		{"0::/only/on/the/host\n", "1", "1", "700\n", 0, 700},
		{"10:memory:/a/b\n", "1", "1", "1", 900, 900},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":              {Data: []byte(c.groups)},
			"sys/fs/cgroup/a/b/memory.high": {Data: []byte(c.own)},
			"sys/fs/cgroup/a/memory.high":   {Data: []byte(c.parent)},
			"sys/fs/cgroup/memory.high":     {Data: []byte(c.top)},
		}
		if got := withMemoryHigh(c.hard, root); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
