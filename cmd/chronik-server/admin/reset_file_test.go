//go:build e2e

package admin

import (
	"fmt"
	"strings"
	"testing"
)

var offsetFiles = map[string]string{
	"t,0,5\nt,1,0\n\n":         "map[g:map[t-0:5 t-1:0]]",
	"t,0,-1":                   "invalid offset",
	"\"a,b\",t, 0, 5\r\n":      "map[a,b:map[t-0:5]]",
	"topic,partition,offset\n": "map[] <nil>",
	"t,0,5\nt,0,6\n":           "line 2: t-0 already has offset 5",
	"g,t,0,5\ng,t,1":           "wrong number of fields",
	"t,0,\n":                   "line 1: use GROUP",
	"t 0 5\n":                  "use GROUP,TOPIC",

	"t;0;5\n;;\n":                                   "map[g:map[t-0:5]]",
	"g \tt\t0\t5.0\t\n":                             "map[g:map[t-0:5]]",
	"t,0,5,,\n,,\n":                                 "map[g:map[t-0:5]]",
	"a;b;c;d;e,t,0,5":                               "map[a;b;c;d;e:map[t-0:5]]",
	"sep=;\na,b;t;0;5":                              "map[a,b:map[t-0:5]]",
	"partition,partition,0,5":                       "map[partition:map[partition-0:5]]",
	"Plan\n\nNEW-OFFSET;Topic;Partition\n5;t;0":     "map[g:map[t-0:5]]",
	"group_id,topic,partition,offset,note\nh,t,0,5": "map[h:map[t-0:5]]",
	"app,topic,partition,offset\nh,t,0,5":           "line 1: the header has no group column",
	"topic,partition,current-offset,new-offset":     "several offset columns",
	"topic,partition,offset\nt,0,1,234":             "line 2: wrong number of fields",
	"topic,partition,offset\nt,0":                   `line 2: invalid offset ""`,
	"group,topic,partition,offset\n,t,0,5":          "line 2: the group is empty",
	",0,5":                                          "line 1: the topic is empty",
	"t,1\nt,0,5":                                    "line 1: use GROUP",
	"t,O,5\nt,1,5":                                  "line 1: invalid partition",
	"t;0;1.000":                                     `line 1: invalid offset "1.000"`,
	"t;0;1,23E+11":                                  `line 1: invalid offset "1,23E+11"`,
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
