package config

import (
	"strings"
	"testing"
)

// Dynamic configs are stored as they are, also in metadata.json.
func TestSecretsAreNeverDynamic(t *testing.T) {
	b, err := EffectiveBroker(nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := range brokerRows {
		if r := &brokerRows[i]; r.typ == TypePassword {
			for _, name := range []string{r.name, listenerPrefix + "plaintext." + r.name} {
				err := ValidateBroker(map[string]string{name: "hunter2"}, false, b)
				if err == nil || strings.Contains(err.Error(), "hunter2") {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
	}
}
