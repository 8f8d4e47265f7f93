package broker

import (
	"encoding/base64"
	"math/rand/v2"
	"testing"
)

// TestIDsAreNoOptions: operators pass directory ids to kafka-metadata-quorum.
func TestIDsAreNoOptions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		id := randomID(r)
		if text := base64.RawURLEncoding.EncodeToString(id[:]); text[0] == '-' {
			t.Fatalf("the id %s begins with a dash", text)
		}
	}
}
