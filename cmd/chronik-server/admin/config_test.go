package admin

import "testing"

func TestReloadIsNotAwaited(t *testing.T) {
	for name, want := range map[string]bool{
		"listener.name.a.ssl.keystore.location": true, "listener.name.ssl.max.connections": false} {
		if got := (ConfigChange{Set: map[string]string{name: "1"}}).visible(nil, "node"); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
