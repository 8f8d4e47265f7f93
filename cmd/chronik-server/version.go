package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/urfave/cli/v2"
)

// version is set by the linker for a release.
var version = "0.1.0-dev"

// commit is set by the linker for a release. Other builds take it from what the go command has recorded.
var commit string

// versionText returns the release, commit and compiler.
func versionText() string {
	return fmt.Sprintf("chronik-server %s (%s, %s/%s)", release(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// release returns the release and commit.
func release() string {
	if id := commitID(); id != "" {
		return version + " commit " + id
	}
	return version
}

// commitID returns the commit that the program was built from, or "".
func commitID() string {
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

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:         "version",
		Usage:        "print the version",
		OnUsageError: wrongUsage,
		Action:       printVersion,
	}
}

// printVersion prints the version, also for --version.
func printVersion(c *cli.Context) error {
	_, err := fmt.Fprintln(c.App.Writer, versionText())
	return err
}
