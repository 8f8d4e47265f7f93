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
		{Limits{}, Budget{DefaultMemory, "default"}},
		{Limits{Machine: 16 * gib}, Budget{16 * gib, "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: gib}, Budget{gib, "cgroup"}},
		{Limits{Machine: 16 * gib, Cgroup: 64 * gib}, Budget{16 * gib, "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: 8 * gib, Go: 4 * gib}, Budget{5 * gib, "GOMEMLIMIT"}},
		{Limits{Machine: 16 * gib, Cgroup: gib, Go: gib}, Budget{gib, "cgroup"}},
		{Limits{Machine: 16 * gib, Go: math.MaxInt64}, Budget{16 * gib, "physical memory"}},
		{Limits{Machine: 16 * gib, Cgroup: gib, Setting: 2 * gib}, Budget{2 * gib, Setting}},
	} {
		if got := Derive(c.in); got != c.want {
			t.Errorf("Derive(%+v) = %+v, want %+v", c.in, got, c.want)
		}
	}
}

func TestSharesLeaveHeadroom(t *testing.T) {
	for _, b := range []Budget{{}, {Bytes: 128 << 20}, {Bytes: 1 << 40}} {
		sum := b.Requests() + b.Responses() + b.Sessions() + b.Partitions() + b.Groups() + b.Producers() +
			b.TransactionalIDs() + b.TransactionPartitions() + b.Configs()
		if want := b.Memory() / 64 * 37; sum != want {
			t.Errorf("the shares of %d bytes add up to %d, want %d", b.Memory(), sum, want)
		}
	}
}
