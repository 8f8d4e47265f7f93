package lint

import (
	"go/ast"
	"slices"
)

// rawReads are the directories, files and functions that read without decoding, and why they may.
var rawReads = map[string]string{
	"wal": ours, "cmd/internal/e2e": ours, "cmd/internal/lint": ours, "cmd/mutants": ours, "cmd/verify": ours, "protocol/schema/internal": ours,
	"actors/netio/wall_jumps.go":                                             ours,
	"cmd/chronik-server/manual.go":                                           ours,
	"cmd/chronik-server/console/console.go:serveAsset":                       ours,
	"cmd/chronik-server/internal/node/volume.go":                             ours,
	"cmd/chronik-server/internal/accesscmd/secure_dir.go:syncDirectory":      ours,
	"cmd/chronik-server/internal/loader/datadir.go":                          ours,
	"cmd/chronik-server/internal/loader/mounts.go":                           system,
	"cmd/chronik-server/internal/loader/sources.go:readFile":                 "putFile decodes it",
	"cmd/chronik-server/internal/loader/init_settings.go":                    "putFile decodes it",
	"cmd/chronik-server/internal/loader/confluent_local.go:mentionsSecurity": "it only asks whether the file exists",
	"cmd/chronik-server/internal/node/check_files.go:warnOfUnreadableFiles":  "it only asks whether the file is readable",
	"cmd/chronik-bench/frame.go:cpuSeconds":                                  system,
	"cmd/chronik-server/internal/process":                                    system,
	"cmd/chronik-server/internal/command/confirm.go":                         "an answer from a terminal",
	"actors/access/auth/kerberos.go:readKeytab":                              "a binary format",
	"cmd/chronik-server/main.go:run":                                         "kafka-console-producer stores the bytes, as Kafka's does",
	"actors/netio/files.go:ReadFile":                                         callers,
	"cmd/chronik-server/credentials/java.go:resolveAsJava":                   callers,
	"cmd/chronik-server/internal/node/settings.go:readSmallFile":             callers,
	"cmd/chronik-server/internal/schemacmd/file.go:readInput":                "ParseFile decodes it",
}

const (
	ours    = "no user has written the file"
	system  = "it asks the operating system"
	callers = "it is a ReadFile, whose callers are checked"
)

// readers are the functions and variables that yield the bytes of any file.
var readers = map[string][]string{"os": {"ReadFile", "Open", "Stdin"}, "io/fs": {"ReadFile"},
	"crypto/tls": {"LoadX509KeyPair"}, "chronik/actors/netio": {"ReadFile"}}

// decoders are the functions that pass their input to package textfile. ReadKey is listed although it does not: a backup
// key may be binary, and decoding it would lock users out of their restore points.
var decoders = []string{"Certificates", "Pool", "DecodeJSON", "ReadKey", "decodeText", "feed", "parseClientFile",
	"parseKeySet", "parseProperties"}

// checkReads makes each function that reads a user's file decode it, so that a byte order mark, UTF-16 and Windows
// line ends work in all of them.
func (v *visitor) checkReads(f *ast.File, rel string) {
	for _, decl := range f.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || v.test || exemptFromReads(rel, fn.Name.Name) {
			continue
		}
		if read := v.rawRead(fn); read != nil {
			v.say(read.Pos(), "%s reads a file without package textfile; decode it, or give the reason in rawReads", fn.Name.Name)
		}
	}
}

func exemptFromReads(rel, function string) bool {
	for place := range rawReads {
		if place == rel || place == rel+":"+function || inside(rel, place) {
			return true
		}
	}
	return false
}

// rawRead returns where a function reads a file, unless it also decodes text.
func (v *visitor) rawRead(fn *ast.FuncDecl) (read ast.Node) {
	decodes := false
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			decodes = decodes || slices.Contains(decoders, n.Name)
		case *ast.SelectorExpr:
			pkg, name := "", n.Sel.Name
			if x, ok := n.X.(*ast.Ident); ok {
				pkg = v.imports[x.Name]
			}
			decodes = decodes || (pkg == "chronik/protocol/textfile" && name != "Mark")
			handedIn := pkg == "" && name == "ReadFile" // as by env.Env
			if handedIn || slices.Contains(readers[pkg], name) {
				read = n
			}
		}
		return true
	})
	if decodes {
		return nil
	}
	return read
}
