package credentials

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPasswordFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	for text, want := range map[string]string{"\ufeffa b\r\n": "a b", "\xff\xfea\x00\r\x00\n\x00": "a", "\n'a' \n\n": "'a' ",
		"a\rb": "", "\ufeff\n": "", "a\x00b\x00": ""} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadPassword(file); (err != nil) != (want == "") || (err == nil && got != want) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestBackslashesInClientFiles(t *testing.T) {
	for _, text := range []string{"\ufeffsasl.password=a\\b", "x=y\rsasl.password=a\\b\r",
		"ssl.key.location=k\nssl.key.password=a\\b", "ssl.truststore.type=PEM\nsasl.password=a\\b",
		"ssl.truststore.type=PEM\nssl.key.password=a\\\\b"} {
		if p, err := parseClientFile([]byte(text)); err != nil || p["sasl.password"]+p["ssl.key.password"] != `a\b` {
			t.Errorf("%q: got %q, %v", text, p, err)
		}
	}
}
