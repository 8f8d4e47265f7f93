package main

const consoleDir = "cmd/chronik-server/console/"

var consoleTests = []string{"-count=1 -run Secured|OnlyComplete|AbortsOnly|LockThemselves ./" + consoleDir}

// consoleMutants make the console show what it does not know, or act on what its user has not seen.
var consoleMutants = []mutant{
	{"CONSOLE", "a silent node counts as secured", consoleDir + "safeguards.go", "case !r.complete:", "case false:", consoleTests},
	{"CONSOLE", "a partial point counts as verified", consoleDir + "backups.go", " && !v.Partial {", " {", consoleTests},
	{"CONSOLE", "a later transaction is aborted", "cmd/chronik-server/admin/transaction_open.go",
		"!t.Started.Equal(started)", "started.IsZero()", consoleTests},
	{"CONSOLE", "users can lock themselves out by a group", consoleDir + "access_edit.go",
		"!laterPolicy.Decide(later, alter)", "!policy.Decide(later, alter).Allowed && !laterPolicy.Decide(later, alter)", consoleTests},
}
