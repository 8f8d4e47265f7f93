// Package applycmd has the commands apply and export, which keep a cluster's topics, configs, users, ACLs, quotas and
// schemas in a YAML file.
//
//	file.go       the file's format, and its checks
//	decode.go     strict YAML, with line numbers and a bound on aliases
//	apply.go      the command: a plan of changes, which it shows and makes
//	topics.go     topics and cluster-wide configs; retention.go has their defaults, and the changes that delete records
//	access.go     users and quotas
//	acls.go       ACLs; lockout.go holds back those that would lock the caller out
//	schemas.go    subjects and their versions
//	export.go     the command export
//
// Invariants:
//  1. Nothing changes unless the whole file is valid, and the files and variables that it names can be read.
//  2. A section that the file lacks, or whose present state cannot be read, stays as it is.
//  3. An omission removes access or records only with --prune, which needs proof that the file is not truncated.
//  4. What export leaves out, apply leaves alone.
//  5. A password is held only in user.password, and is never printed.
package applycmd
