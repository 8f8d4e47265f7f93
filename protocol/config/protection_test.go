package config

import "testing"

func TestProtectedTopicKeepsItsTieredRecords(t *testing.T) {
	b, err := EffectiveBroker(&Settings{ObjectStore: "file:///bucket"}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for value, refused := range map[string]bool{"true": true, "false": false} {
		old := map[string]string{DeletionProtection: value, "remote.storage.enable": "true"}
		next := map[string]string{DeletionProtection: value, "remote.log.delete.on.disable": "true"}
		if err := ValidateTiering(old, next, b); (err != nil) != refused {
			t.Errorf("protection %s: %v", value, err)
		}
	}
}
