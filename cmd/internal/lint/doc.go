// Package lint checks the project's own rules, as a test: where goroutines, locks, channels, clocks and init
// functions are allowed, how long a file and a function may be, that every package has a doc comment, that names in doc.go
// files exist (names.go), that users' files go through package textfile (reads.go), that actors wait through package
// ask (asking.go), and which packages may import which (lint.go, imports.go).
// It also compares the stored and transmitted formats with testdata/formats/fields.txt (formats.go), and keeps
// large libraries out of the quick suite (build_tag_test.go).
//
// The list of exempt places is also in actors/doc.go, for people. To add a rule: a check in lint.go, and in
// lint_test.go a text that breaks it, since a rule that cannot fail is a defect.
package lint
