//go:build e2e

package admin

import (
	"fmt"
	"strings"
	"testing"
)

var offsetFiles = map[string]string{
	"t,0,5\nt,1,0\n\n":         "map[g:map[t-0:5 t-1:0]]",
	"t,0,-1":                   "or offset",
	"\"a,b\",t, 0, 5\r\n":      "map[a,b:map[t-0:5]]",
	"topic,partition,offset\n": "line 1: invalid partition",
	"t,0,5\nt,0,6\n":           "line 2: t-0 already has offset 5",
	"g,t,0,5\ng,t,1":           "wrong number of fields",
	"t,0,\n":                   "invalid partition",
	"t 0 5\n":                  "use GROUP,TOPIC",
}

func TestOffsetFiles(t *testing.T) {
	for text, want := range offsetFiles {
		if got := fmt.Sprint(parseOffsetFile(text, []string{"g"})); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func FuzzOffsetFile(f *testing.F) {
	for text := range offsetFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := parseOffsetFile(text, []string{"g"}); (file == nil) == (err == nil) {
			t.Errorf("%v, %v", file, err)
		}
	})
}
