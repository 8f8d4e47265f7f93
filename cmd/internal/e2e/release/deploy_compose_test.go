//go:build e2e

package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func deployFile(name string) string {
	return filepath.Join(e2e.Root(), "cmd", "chronik-server", "deploy", name)
}

// containerScript is a script for runIsolated that uses testdata/manual/containers.sh.
type containerScript struct{ lines []string }

func (s *containerScript) add(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

// node starts the image's entry point in container n. A directory takes the place of the volume at mountPath.
func (s *containerScript) node(t *testing.T, n int, mountPath string, env, args []string) {
	t.Helper()
	words := []string{"env"}
	image := e2e.ReadText(t, filepath.Join(e2e.Root(), "cmd", "chronik-server", "Dockerfile"))
	for _, m := range regexp.MustCompile(`(?m)^ENV (\S+=/data)$`).FindAllStringSubmatch(image, -1) {
		words = append(words, m[1])
	}
	words = slices.Concat(words, env, []string{"chronik-server"}, args)
	volume := t.TempDir()
	for i, w := range words {
		if name, ok := strings.CutSuffix(w, "="+mountPath); ok {
			words[i] = name + "=" + volume
		} else if strings.HasSuffix(w, "=/data") {
			t.Fatalf("%s is not on the volume at %s", w, mountPath)
		}
	}
	s.add("inside %d %s", n, shellWords(words...))
}

func (s *containerScript) run(t *testing.T) {
	t.Helper()
	e2e.Needs(t, "nft", "nsenter")
	functions := e2e.ReadText(t, filepath.Join(e2e.Root(), "testdata", "manual", "containers.sh"))
	runIsolated(t, e2e.Binary(t), functions+strings.Join(s.lines, "\n"))
}

// composeService is a service as `docker compose config` prints it.
type composeService struct {
	Build       struct{ Context, Dockerfile string }
	Command     []string
	Environment map[string]string
	Healthcheck struct{ Test []string }
	Volumes     []struct{ Target string }
	Ports       []struct {
		Target    int
		Published string
	}
}

// TestCompose starts a process for each service of a compose file, with its rendered command, variables and published
// ports. Clients on the host and in another container must both reach every node.
func TestCompose(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "docker-compose")
	for file, nodes := range map[string]int{"compose.yaml": 1, "compose-cluster.yaml": 3} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			composeScript(t, file, nodes).run(t)
		})
	}
}

// composeScript returns a script that starts the services of a compose file, checks them, and creates a topic named after each.
func composeScript(t *testing.T, file string, nodes int) *containerScript {
	t.Helper()
	out := outputOf(t, "env", "CHRONIK_CLUSTER_SECRET=0123456789abcdef",
		"docker-compose", "--file", deployFile(file), "config", "--format", "json")
	var project struct{ Services map[string]composeService }
	if err := json.Unmarshal([]byte(out), &project); err != nil || len(project.Services) != nodes {
		t.Fatalf("want %d services: %v\n%s", nodes, err, out)
	}
	names := slices.Sorted(maps.Keys(project.Services))
	var s containerScript
	for i, name := range names {
		s.add("container %d %s", i+1, name)
	}
	for i, name := range names {
		service := project.Services[name]
		if _, err := os.Stat(filepath.Join(service.Build.Context, service.Build.Dockerfile)); err != nil {
			t.Error(err)
		}
		for _, p := range service.Ports {
			s.add("publish %d %s %d", i+1, p.Published, p.Target)
		}
		s.node(t, i+1, service.Volumes[0].Target, service.variables(), service.Command)
	}
	for i, name := range names {
		service := project.Services[name]
		s.add("eventually inside %d chronik-server %s", i+1, shellWords(service.Healthcheck.Test[2:]...))
		s.add("eventually curl -fsS 127.0.0.1:%s/readyz", service.Ports[1].Published)
		s.add("eventually curl -fsS 127.0.0.1:%s/subjects", service.Ports[2].Published)
		// A node can be ready before the others have registered.
		s.add("eventually prints %d ' at localhost:' kcat -b localhost:%s -L", nodes, service.Ports[0].Published)
		s.add("eventually prints %d ' at chronik.*:29092' inside 100 kcat -b %s:29092 -L", nodes, name)
	}
	s.add("echo host | kcat -b localhost:9092 -t greetings -P")
	s.add("echo container | inside 100 kcat -b %s:29092 -t greetings -P", names[0])
	s.add("kcat -b localhost:9092 -t greetings -C -c 2 | grep -x container")
	s.add("inside 100 kcat -b %s:29092 -t greetings -C -c 2 | grep -x host", names[0])
	for i, name := range names { // as `docker compose exec` does
		s.add("inside %d env %s chronik-server topic create %s --partitions 6", i+1, shellWords(project.Services[name].variables()...), name)
	}
	return &s
}

func (s composeService) variables() (env []string) {
	for key, value := range s.Environment {
		env = append(env, key+"="+value)
	}
	return env
}

// TestComposeSecret follows the guide without a .env and with one that has only the secret, and renders the file in a new shell.
func TestComposeSecret(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "docker-compose", "openssl")
	_, guide, _ := strings.Cut(e2e.ReadText(t, deployFile("../docs/guides/deployment.md")), "cd cmd/chronik-server/deploy\n")
	guide, _, _ = strings.Cut(guide, "docker compose")
	outputOf(t, "env", "-u", "CHRONIK_CLUSTER_SECRET", "bash", "-ec", `cd "$0"; cp "$1" .
		bash -ec "$2"
		secret=$(grep -oE '[0-9a-f]{32}' .env)
		printf CHRONIK_CLUSTER_SECRET=$secret >.env
		bash -ec "$2"
		docker-compose config | grep "$secret"
		cd "$3"
		docker-compose --file "$0/compose-cluster.yaml" config | grep "$secret"
		grep -Fx .env .gitignore
		grep -Fx '**/.env' .dockerignore`, t.TempDir(), deployFile("compose-cluster.yaml"), guide, e2e.Root())
}
