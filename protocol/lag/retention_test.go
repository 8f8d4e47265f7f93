package lag

import "testing"

func TestUnexplained(t *testing.T) {
	for name, c := range map[string]struct {
		r    Retention
		want int64
	}{
		"nothing recorded":      {Retention{}, 90},
		"expired":               {Retention{To: 100, Start: 100}, 0},
		"ended in markers":      {Retention{To: 98, Start: 100}, 0},
		"recorded from 40 on":   {Retention{From: 40, To: 100, Start: 100}, 30},
		"trimmed after expiry":  {Retention{To: 60, Start: 60}, 40},
		"a newer start is seen": {Retention{To: 120, Start: 120}, 0},
	} {
		if got := c.r.Unexplained(10, 100); got != c.want {
			t.Errorf("%s: %d offsets, want %d", name, got, c.want)
		}
	}
}
