//go:build e2e

package admin

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestScrub(t *testing.T) {
	for given, want := range map[string]string{
		`Get "https://u:secret@host:1/a?b=secret&c": refused`: `Get "https://host:1": refused`,
		"s3://bucket/secret, then":                            "s3://bucket, then",
		"https://u:123/secret@host":                           "https://(withheld)",
		"https://u:a@secret/x@host":                           "https://(withheld)",
		`https://u:a"secret@host`:                             "https://(withheld)",
		"https://host?mail=a@secret":                          "https://(withheld)",
		"PLAINTEXT://:9092,SSL://host:9093":                   "PLAINTEXT://:9092,SSL://host:9093",
		"line\nhttp://host/secret\\":                          "line\nhttp://host\\",
	} {
		text, _ := json.Marshal(given)
		var got string
		if err := json.Unmarshal(scrub(text), &got); err != nil || got != want || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, %v", given, got, err)
		}
	}
}
