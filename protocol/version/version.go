package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Number is the version of this tree.
const Number = "0.7.0"

// version is set by the linker for a build with another name, such as a release candidate.
var version = Number

// commit is set by the linker for a release. Other builds take it from what the go command has recorded.
var commit string

// Text returns the release, commit and compiler.
func Text() string {
	return fmt.Sprintf("chronik-server %s (%s, %s/%s)", Release(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Release returns the release and commit.
func Release() string {
	if id := CommitID(); id != "" {
		return version + " commit " + id
	}
	return version
}

// CommitID returns the commit that the program was built from, or "".
func CommitID() string {
	if info, ok := debug.ReadBuildInfo(); ok && commit == "" {
		return recordedCommit(info.Settings)
	}
	return commit
}

// recordedCommit returns "" for a build outside a checkout, and for go run.
func recordedCommit(settings []debug.BuildSetting) string {
	var id, suffix string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			id = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-modified"
		}
	}
	if id == "" {
		return ""
	}
	return id + suffix
}

// Name returns Number, or the version that the linker has set.
func Name() string { return version }
