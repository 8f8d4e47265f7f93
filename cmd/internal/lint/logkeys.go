package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
)

// logKeys maps each canonical structured log key to its forbidden synonyms.
var logKeys = map[string]string{
	"error":      "err why reason cause what text",
	"peer":       "from by broker peer_id",
	"remote":     "client remote_addr client_addr",
	"address":    "addr",
	"duration":   "took elapsed for ms",
	"directory":  "dir",
	"raft_group": "raft group_number",
	"segment":    "base",
	"principal":  "username",
}

var snakeCase = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// firstLogKey is the position of the first key among the arguments of a logger's methods.
var firstLogKey = map[string]int{"Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "Log": 3, "With": 0}

// logCall checks the keys of a call that looks like one of log/slog.
func (v *visitor) logCall(call *ast.CallExpr) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || v.test {
		return
	}
	first, ok := firstLogKey[method.Sel.Name]
	if x, isName := method.X.(*ast.Ident); !ok || (isName && (x.Name == "t" || x.Name == "http")) {
		return
	}
	if strings.HasPrefix(types.ExprString(method.X), "remedy.") { // remedies also have a With method
		return
	}
	for i := first; i+1 < len(call.Args); i += 2 {
		literal, ok := call.Args[i].(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			return
		}
		key, _ := strconv.Unquote(literal.Value)
		if !snakeCase.MatchString(key) {
			v.say(literal.Pos(), "log key %q is not in snake_case", key)
		}
		for want, synonyms := range logKeys {
			if strings.Contains(" "+synonyms+" ", " "+key+" ") {
				v.say(literal.Pos(), "log key %q: use %q", key, want)
			}
		}
	}
}
