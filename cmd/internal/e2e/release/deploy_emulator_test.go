//go:build e2e

package release

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestArm64 runs the linux/arm64 build in an emulator: the README's quick start, and restarts after kill -9 under load.
// The directory is then verified by this platform's build.
func TestArm64(t *testing.T) {
	suite.Require(t, suite.Extended)
	const qemu = "qemu-aarch64-static"
	e2e.Needs(t, qemu)
	server := filepath.Join(t.TempDir(), "chronik-server")
	outputOf(t, "env", "-C", e2e.Root(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=arm64", "go", "build", "-o", server, "./cmd/chronik-server")
	if version := outputOf(t, qemu, server, "version"); !strings.Contains(version, "linux/arm64") {
		t.Fatalf("the version is %q", version)
	}
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--bind-addr", "127.0.0.1")
	n.Before, n.Program = []string{qemu}, server
	start := func() {
		n.Launch(t)
		n.WaitLine(t, e2e.ReadyLine, 3*time.Minute)
	}
	cli := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	command := func(in, line string) string {
		r := cli.Exec(in, qemu, append([]string{server}, cli.Args(line)...)...)
		if r.Code != 0 {
			t.Fatalf("%s: %+v", line, r)
		}
		return r.Stdout
	}
	greeted := func() {
		if got := command("", "topic consume greetings --to-end"); got != "hello\n" {
			t.Fatalf("consumed %q", got)
		}
	}
	start()
	command("", "topic create greetings")
	command("hello\n", "topic produce greetings")
	greeted()

	const partitions = 3
	command("", fmt.Sprint("topic create load --partitions ", partitions))
	load := e2e.StartLoad(t, cli.Addrs, "load", 2, 200)
	for range 3 {
		load.AwaitMore(t, 500, 3*time.Minute)
		n.Kill()
		start()
		load.AwaitEach(t, partitions, 3*time.Minute)
	}
	load.Verify(t)
	greeted()
}
