package budget

import (
	"math"
	"testing"
)

func TestDerive(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		in   Limits
		want Budget
	}{
		{Limits{}, Budget{Bytes: DefaultMemory, Source: "default"}},
		{Limits{Machine: 16 * gib}, Budget{Bytes: 16 * gib, Source: "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: gib}, Budget{Bytes: gib, Source: "cgroup"}},
		{Limits{Machine: 16 * gib, Cgroup: 64 * gib}, Budget{Bytes: 16 * gib, Source: "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: 8 * gib, Go: 4 * gib}, Budget{Bytes: 5 * gib, Source: "GOMEMLIMIT"}},
		{Limits{Machine: 16 * gib, Cgroup: gib, Go: gib}, Budget{Bytes: gib, Source: "cgroup"}},
		{Limits{Machine: 16 * gib, Go: math.MaxInt64}, Budget{Bytes: 16 * gib, Source: "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: gib, Setting: 2 * gib}, Budget{Bytes: 2 * gib, Source: Setting}},
	} {
		if got := Derive(c.in); got != c.want {
			t.Errorf("Derive(%+v) = %+v, want %+v", c.in, got, c.want)
		}
	}
}
