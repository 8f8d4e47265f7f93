package pace

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// linear matches the library functions that may visit or move every element of their first argument, and linearInAll
// those that do so with each argument. Functions with a callback are counted by its calls.
var (
	linear = regexp.MustCompile(`^(slices\.(Clone|Compact|Compare|Contains|Delete|Equal|Index|Insert|IsSorted|Max|Min|` +
		`Replace|Reverse|Values)|maps\.(Clone|Equal|Keys|Values))$`)
	linearInAll = regexp.MustCompile(`^(slices\.Concat|maps\.Copy)$`)
)

// instrument returns a Go file with calls that count its steps. Line numbers stay the same.
func instrument(t *testing.T, name, source string) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	inserts := map[token.Pos]string{}
	enter := func(body *ast.BlockStmt) {
		if body != nil {
			inserts[body.Lbrace+1] += "_pace.Steps(1);"
		}
	}
	wrap := func(function string, list ...ast.Expr) {
		for _, e := range list {
			inserts[e.Pos()] += "_pace." + function + "("
			inserts[e.End()] += ")"
		}
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			enter(n.Body)
		case *ast.FuncLit:
			enter(n.Body)
		case *ast.ForStmt:
			enter(n.Body)
		case *ast.RangeStmt:
			enter(n.Body)
		case *ast.CallExpr:
			switch callee := types.ExprString(n.Fun); {
			case callee == "copy":
				wrap("Steps", n)
			case callee == "append" && n.Ellipsis.IsValid():
				wrap("Elements", n.Args[1])
			case callee == "slices.Sort" || callee == "sort.Strings" || callee == "sort.Ints":
				wrap("Sorting", n.Args[0])
			case callee == "slices.Sorted":
				wrap("Sorting", n)
			case linear.MatchString(callee):
				wrap("Elements", n.Args[0])
			case linearInAll.MatchString(callee):
				wrap("Elements", n.Args...)
			}
		}
	}
	if len(inserts) > 0 {
		inserts[file.Name.End()] = `;import _pace "chronik/actors/actortest/pace"`
	}
	var out strings.Builder
	done := 0
	for _, pos := range slices.Sorted(maps.Keys(inserts)) {
		offset := int(pos - file.FileStart)
		out.WriteString(source[done:offset] + inserts[pos])
		done = offset
	}
	return out.String() + source[done:]
}

func TestInstrument(t *testing.T) {
	for code, want := range map[string]string{
		"for {}":                    "for {_pace.Steps(1);}",
		"for range a {copy(a, b)}":  "for range a {_pace.Steps(1);_pace.Steps(copy(a, b))}",
		"g(func() {})":              "g(func() {_pace.Steps(1);})",
		"append(a, b...)":           "append(a, _pace.Elements(b)...)",
		"slices.Sort(a)":            "slices.Sort(_pace.Sorting(a))",
		"append(a, b)":              "append(a, b)",
		"slices.Contains(a, b)":     "slices.Contains(_pace.Elements(a), b)",
		"slices.Concat(a, b)":       "slices.Concat(_pace.Elements(a), _pace.Elements(b))",
		"slices.BinarySearch(a, b)": "slices.BinarySearch(a, b)",
	} {
		got := instrument(t, "p.go", "package p\nfunc f() {"+code+"}")
		if !strings.HasSuffix(got, "\nfunc f() {_pace.Steps(1);"+want+"}") {
			t.Errorf("%s became:\n%s", code, got)
		}
	}
}
