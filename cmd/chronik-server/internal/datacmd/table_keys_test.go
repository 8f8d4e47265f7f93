package datacmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeysFile(t *testing.T) {
	for _, c := range []struct{ format, file, keys, problem string }{
		{"text", "\ufeffada\r\n\r\n bob\u00a0\r\n#1", "ada|bob|#1", ""},
		{"text", "\xff\xfea\x00\r\x00\n\x00\xe9\x00", "a|é", ""},
		{"text", `"a,b"` + "\r" + `"{""id"":1}"` + "\r" + `""`, `a,b|{"id":1}`, ""},
		{"hex", "0X00FF\n61 62\n", "\x00\xff|ab", ""},
		{"base64", "AP8=\nAP8", "\x00\xff|\x00\xff", ""},
		{"text", "ada\nRen\xe9", "", "line 2 of"},
		{"text", "a\x00\n\x00", "", "UTF-8"},
		{"hex", "key\n00", "", "line 1 of"},
		{"text", " \n", "", "has no keys"},
		{"text", strings.Repeat("k\n", 100_001), "", "several runs"},
		{"json", "a", "", "--key-format"},
	} {
		path, list := filepath.Join(t.TempDir(), "keys"), keyList{format: c.format}
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := list.addFile(path); err != nil {
			if c.problem == "" || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%.40q: %v", c.file, err)
			}
		} else if got := bytes.Join(list.keys, []byte("|")); string(got) != c.keys || c.problem != "" {
			t.Errorf("%.40q: got %.40q", c.file, got)
		}
	}
}
