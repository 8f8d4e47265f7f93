package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/urfave/cli/v2"
)

// version is set by the linker for a release.
var version = "0.1.0-dev"

// versionText returns the release, commit and compiler.
func versionText() string {
	return fmt.Sprintf("chronik-server %s (%s, %s/%s)", release(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// release returns the release and commit.
func release() string {
	commit := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" && len(s.Value) >= 12 {
				commit = " commit " + s.Value[:12]
			}
		}
	}
	return version + commit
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
