package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// foreign are words in doc.go files that look like names from the code, and are none: units, names from Apache
// Kafka, and programs in other languages.
var foreign = map[string]bool{"MiB": true, "GiB": true, "OpenTelemetry": true, "GoldenCapture": true,
	"PreparingRebalance": true, "CompletingRebalance": true, "ShareSnapshot": true, "ShareUpdate": true,
	"PrepareCommit": true, "PrepareAbort": true, "CompleteCommit": true, "CompleteAbort": true}

var (
	camelCase = regexp.MustCompile(`\b[A-Za-z]+[a-z][A-Z]\w*`)
	goFile    = regexp.MustCompile(`[\w*/-]+\.go\b`)
)

// names has the identifiers and files of the module, and the text of its doc.go files.
type names struct {
	identifiers map[string]bool
	files       []string
	docs        map[string]string
}

// check returns the names in doc.go files that nothing has any more. A file is in the same directory, unless
// the text says in which one.
func (n *names) check() (bad []string) {
	for doc, text := range n.docs {
		for _, f := range goFile.FindAllString(text, -1) {
			if !n.exists(path.Dir(doc), f) {
				bad = append(bad, fmt.Sprintf("%s: there is no %s", doc, f))
			}
		}
		for _, w := range camelCase.FindAllString(goFile.ReplaceAllString(text, ""), -1) {
			if !n.identifiers[w] && !foreign[w] {
				bad = append(bad, fmt.Sprintf("%s: nothing is called %s", doc, w))
			}
		}
	}
	return bad
}

func (n *names) exists(dir, file string) bool {
	for _, f := range n.files {
		here, _ := path.Match(path.Join(dir, file), f)
		if here || strings.Contains(file, "/") && strings.HasSuffix("/"+f, "/"+file) {
			return true
		}
	}
	return false
}
