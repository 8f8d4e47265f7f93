//go:build e2e

package release

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// produceAndConsume is shell that produces a record to the node on the default port, and consumes it.
const produceAndConsume = `
echo hello | kcat -b localhost:9092 -t greetings -P
kcat -b localhost:9092 -t greetings -C -c 1 | grep -x hello
`

func outputOf(t testing.TB, program string, args ...string) string {
	t.Helper()
	out, err := e2e.Run(t, 15*time.Minute, "", program, args...)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(out)
}

// TestRelease builds the release for this platform, and uses each way to install Chronik outside the checkout.
func TestRelease(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "git", "nfpm", "dpkg-deb", "tar", "sha256sum")
	out, name := t.TempDir(), "chronik_1.2.3_linux_"+runtime.GOARCH
	pgo := suite.Size(t, "PGO=off", "PGO=") // with the profile, all dependencies are compiled again
	outputOf(t, "env", "OUT="+out, "VERSION=1.2.3", pgo,
		filepath.Join(e2e.Root(), ".ci", "release"), "linux/"+runtime.GOARCH)
	sums := outputOf(t, "env", "-C", out, "sha256sum", "--check", "SHA256SUMS")
	if want := name + ".tar.gz: OK\n" + name + ".deb: OK"; sums != want {
		t.Errorf("checksums:\n%s\nwant:\n%s", sums, want)
	}
	commit := " commit " + outputOf(t, "git", "-C", e2e.Root(), "rev-parse", "HEAD")[:12]
	checkVersion := func(t *testing.T, server, want string) {
		t.Helper()
		if got := outputOf(t, server, "version"); !strings.Contains(got, want) {
			t.Errorf("the version is %q, want %q in it", got, want)
		}
	}

	t.Run("archive", func(t *testing.T) {
		dir := t.TempDir()
		outputOf(t, "tar", "-C", dir, "-xzf", filepath.Join(out, name+".tar.gz"))
		server := filepath.Join(dir, name, "chronik-server")
		checkVersion(t, server, "1.2.3"+commit)
		for _, program := range []string{"chronik-server", "chronik-bench", "chronik-check"} {
			checkLicenses(t, filepath.Join(dir, name, "licenses"), filepath.Join(dir, name, program))
		}
		runIsolated(t, server, "chronik-server"+produceAndConsume)
	})

	// The node runs with the unit's command and the package's config file, both moved below the unpacked tree.
	t.Run("deb", func(t *testing.T) {
		dir, deb := t.TempDir(), filepath.Join(out, name+".deb")
		outputOf(t, "dpkg-deb", "--raw-extract", deb, dir)
		for file, want := range map[string]string{
			"DEBIAN/control":   "Version: 1.2.3\n",
			"DEBIAN/conffiles": "/etc/chronik/server.properties",
			"DEBIAN/preinst":   "useradd --system",
			"usr/share/bash-completion/completions/chronik-server":    "complete -o",
			"usr/share/zsh/vendor-completions/_chronik-server":        "#compdef chronik-server",
			"usr/share/fish/vendor_completions.d/chronik-server.fish": "complete -c chronik-server",
			"usr/share/doc/chronik/guides/deployment.md":              "# Deployment",
			"usr/share/doc/chronik/configuration.md":                  "# Configuration",
		} {
			if !strings.Contains(e2e.ReadText(t, filepath.Join(dir, file)), want) {
				t.Errorf("%s lacks %q", file, want)
			}
		}
		_, command, _ := strings.Cut(e2e.ReadText(t, filepath.Join(dir, "usr/lib/systemd/system/chronik.service")), "\nExecStart=")
		command, _, _ = strings.Cut(command, "\n")
		server, args, _ := strings.Cut(strings.ReplaceAll(" "+command, " /", " "+dir+"/")[1:], " ")
		checkVersion(t, server, "1.2.3"+commit)
		checkLicenses(t, filepath.Join(dir, "usr/share/doc/chronik/licenses"), server)
		runIsolated(t, server, fmt.Sprintf(`sed -i 's|=/var/|=%[1]s/var/|' %[1]s/etc/chronik/server.properties
chronik-server %[2]s %[3]s
test -f %[1]s/var/lib/chronik/format.json`, dir, args, produceAndConsume))
	})

	t.Run("clone", func(t *testing.T) {
		clone, bin := t.TempDir(), t.TempDir()
		outputOf(t, "git", "clone", "--quiet", "--depth=1", "file://"+e2e.Root(), clone)
		// The flags are those of the release, so that its compiled packages are used again.
		outputOf(t, "env", "-C", clone, "GOBIN="+bin, "CGO_ENABLED=0", "go", "install", "-trimpath", "./cmd/chronik-server")
		checkVersion(t, filepath.Join(bin, "chronik-server"), commit)
		runIsolated(t, filepath.Join(bin, "chronik-server"), "chronik-server"+produceAndConsume)
	})
}
