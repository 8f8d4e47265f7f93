package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// withoutAdvice lists the paths exempt from checkAdvice: the commands they quote are not remedies, or they are not server code.
var withoutAdvice = []string{"actors/node/health/remedy/", "actors/actortest/", "cmd/internal/e2e/", "cmd/internal/lint/", "cmd/mutants/",
	// These show how a command is spelled.
	"cmd/chronik-server/hints.go", "cmd/chronik-server/internal/datacmd/spellings.go",
	"cmd/chronik-server/internal/accesscmd/acl.go", "cmd/chronik-server/internal/accesscmd/output.go"}

// helpFields hold the help of a command or a setting.
var helpFields = []string{"Summary", "Details", "Example", "Doc", "doc"}

// quotedCommand matches a command in backquotes or after the program's name.
var quotedCommand = regexp.MustCompile("(?:`|chronik-server )((?:(?:cluster|topic|group|transaction|schema|backup|link|" +
	"user|acl|quota) [a-z][a-z-]*|repair|recover)(?: [^`\n|&#]*)?)(?:[`\n|&#]|$)")

// reading matches the read-only commands. Any other command is assumed to change something.
var reading = regexp.MustCompile(`^\w+ (list|describe|status|health|doctor|tasks|autopilot|can-stop|what-if|add-node|why|` +
	`whoami|violations|consume|verify|check|diff|get|config get|group list)\b`)

// imperative matches the words after which a command's name is advice, unlike in "the CA of `cluster secure`".
var imperative = regexp.MustCompile("(?i)\\b(run|use|try|with|see|until) `?(chronik-server )?$")

// changingCommands returns the commands that a text advises and that change something.
func changingCommands(text string) (commands []string) {
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(text, -1) {
		command := strings.TrimSpace(text[at[2]:at[3]])
		event := slices.Contains([]string{"cluster secure", "recover", "repair"}, command) && !imperative.MatchString(text[:at[2]])
		if !event && !reading.MatchString(command) {
			commands = append(commands, command)
		}
	}
	return commands
}

// checkAdvice reports strings that advise a mutating command in free text instead of through package remedy.
func (v *visitor) checkAdvice(f *ast.File, rel string) {
	if v.test || slices.ContainsFunc(withoutAdvice, func(place string) bool { return strings.HasPrefix(rel, place) }) {
		return
	}
	found := func(pos token.Pos, text string) bool {
		commands := changingCommands(text)
		for _, command := range commands {
			v.say(pos, "advice in free text: take %q from actors/node/health/remedy", command)
		}
		return len(commands) > 0
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.KeyValueExpr:
			key, ok := n.Key.(*ast.Ident)
			return !ok || !slices.Contains(helpFields, key.Name)
		case *ast.CallExpr:
			if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Suggest" && len(n.Args) > 0 {
				return !found(n.Pos(), "run `"+literalText(n.Args[0]))
			}
		case *ast.BasicLit, *ast.BinaryExpr:
			return !found(n.Pos(), literalText(n))
		}
		return true
	})
}

// literalText returns the value of a concatenation, with "%v" for operands that are not string literals.
func literalText(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(n.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		return literalText(n.X) + literalText(n.Y)
	}
	return "%v"
}
