package loader

import (
	"bufio"
	"encoding/hex"
	"maps"
	"os"
	"strings"
	"testing"

	"chronik/protocol/config"
)

func propertiesOf(text string) (map[string]string, error) {
	lines, err := parseProperties([]byte(text))
	m := map[string]string{}
	for _, l := range lines {
		m[l.key] = l.value
	}
	return m, err
}

// TestPropertiesAsJavaReadsThem compares with java.util.Properties on random files; see
// testdata/PropertiesGolden.java.
func TestPropertiesAsJavaReadsThem(t *testing.T) {
	f, err := os.Open("testdata/properties.golden")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	decode := func(s string) string {
		b, err := hex.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	n := 0
	for sc := bufio.NewScanner(f); sc.Scan(); n++ {
		fields := strings.Fields(sc.Text())
		text := decode(fields[0])
		got, err := propertiesOf(text)
		if malformed := len(fields) == 2 && fields[1] == "malformed"; malformed || err != nil {
			if malformed != (err != nil) {
				t.Errorf("%q: error %v, malformed in Java: %t", text, err, malformed)
			}
			continue
		}
		want := map[string]string{}
		for _, pair := range fields[1:] {
			k, v, _ := strings.Cut(pair, "=")
			want[decode(k)] = decode(v)
		}
		// Java makes an entry without key and value of a lone backslash at the end of a file.
		delete(want, "")
		delete(got, "")
		if !maps.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if n < 500 {
		t.Fatalf("only %d cases", n)
	}
}

func TestPropertiesEncodings(t *testing.T) {
	for name, text := range map[string]string{
		"UTF-8":        "k=é\n",
		"with a mark":  "\ufeffk=é",
		"concatenated": "#\n\ufeffk=é",
		"ISO 8859-1":   "k=\xe9\r",
		"escaped":      `k=\u00E9`,
		"UTF-16LE":     "\xff\xfek\x00=\x00\xe9\x00\r\x00\n\x00",
		"UTF-16BE":     "\xfe\xff\x00k\x00=\x00\xe9",
	} {
		if got, err := propertiesOf(text); err != nil || len(got) != 1 || got["k"] != "é" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for text, want := range map[string]string{
		"k\x00=\x00":                       "not a text file",
		"a=1\r\rdir=c:\\users":             "line 3: malformed",
		strings.Repeat("#", MaxFileSize+1): "larger than",
	} {
		if _, err := propertiesOf(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v, want %q", text, err, want)
		}
	}
}

func FuzzLoad(f *testing.F) {
	for _, name := range []string{"single", "cluster", "zookeeper"} {
		f.Add(sampleFile(f, name), "KAFKA_NODE_ID=2")
	}
	f.Fuzz(func(t *testing.T, file, variable string) {
		s, err := Load(given(config.Standalone, "", variable, file))
		if err != nil {
			return
		}
		if _, err := config.EffectiveBroker(s, nil, nil); err != nil {
			t.Errorf("accepted settings are invalid: %v", err)
		}
	})
}
