package lag

import "testing"

func TestTotal(t *testing.T) {
	for name, c := range map[string]struct {
		partitions [][3]int64 // committed, start, end
		want       int64
	}{
		"sum":            {[][3]int64{{3, 0, 10}, {9, 0, 10}}, 8},
		"retention":      {[][3]int64{{3, 8, 10}}, 2},
		"beyond the end": {[][3]int64{{12, 0, 10}}, 0},
		"one offline":    {[][3]int64{{0, Unknown, Unknown}, {5, 0, 10}}, Unknown},
		"one unread":     {[][3]int64{{Unknown, 0, 10}, {5, 0, 10}}, 5},
		"no offsets":     {[][3]int64{{Unknown, 0, 10}}, Unknown},
	} {
		var total Total
		for _, p := range c.partitions {
			total.Add(p[0], Of(p[0], p[1], p[2]))
		}
		if got := total.Records(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
