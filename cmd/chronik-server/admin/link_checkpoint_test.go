//go:build e2e

package admin

import "testing"

func FuzzVerifyCheckpoint(f *testing.F) {
	f.Add((&VerifyCheckpoint{}).Encode())
	f.Add([]byte(`{"format":"chronik-link-verify-1","partitions":{"a":{"to":-1}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := ParseVerifyCheckpoint(data)
		if err != nil {
			return
		}
		want := verifiedPrefix{To: 7, ByKey: true}
		c.set("k", want)
		if again, err := ParseVerifyCheckpoint(c.Encode()); err != nil || again.get("k") != want {
			t.Errorf("%s: %v", c.Encode(), err)
		}
	})
}
