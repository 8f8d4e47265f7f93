//go:build e2e

package tables

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestPyiceberg(t *testing.T) {
	suite.Require(t, suite.Integration)
	needsPyiceberg(t)
	t.Parallel()
	compare(t, "pyiceberg", suite.Size(t, 149, 1))
}

func TestDuckDB(t *testing.T) {
	suite.Require(t, suite.Extended)
	needsDuckDB(t)
	compare(t, "DuckDB", 1)
}

func TestSpark(t *testing.T) {
	suite.Require(t, suite.Extended)
	needsSpark(t)
	compare(t, "Spark", 1)
}

func needsDuckDB(t *testing.T) {
	needsPyiceberg(t)
	needsModules(t, ".ci/install extended", "duckdb", "duckdb_extension_iceberg")
}

func needsSpark(t *testing.T) {
	needsPyiceberg(t)
	e2e.Needs(t, "java")
	if _, err := os.Stat(scriptPath("target", "dependency")); err != nil {
		e2e.Unavailable(t, "Spark is not installed: run .ci/install extended")
	}
}

// compare has a reader check each value of the fixture, and every nth filter.
func compare(t *testing.T, reader string, stride int) {
	for name, start := range map[string]func(*testing.T) site{"directory": standaloneSite, "S3 with logins": securedSite} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			s.Reader, s.Stride = reader, stride
			t.Log(s.run(t, "compare.py"))
		})
	}
}

func standaloneSite(t *testing.T) site {
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "my données")) // a name that a URL would escape
	n.Restart(t)
	return siteOf(t, n)
}

// securedSite has three nodes, and a user who may only read topics.
func securedSite(t *testing.T) site {
	s3 := e2e.StartS3(t)
	c := e2e.NewCluster(t, 3, "--object-store", s3.URL("lake"))
	for _, n := range c.Nodes {
		n.Env = s3.Env()
	}
	c.StartAll(t, "")
	secure := &e2e.Securing{T: t, Dir: filepath.Join(t.TempDir(), "security"), Servers: c.Bootstrap()}
	secure.Succeeds("", "--client", "analyst")
	secure.Succeeds("The cluster is secured", "--finish", "--force")
	e2e.MustRun(t, "", e2e.Binary(t),
		secure.AsAdmin("acl", "add", "--principal", "User:analyst", "--operation", "read", "--topic", "*")...)
	for _, n := range c.Nodes {
		e2e.Eventually(t, time.Minute, "a catalog that needs a login", func() error {
			answer, err := n.Get("/iceberg/v1/namespaces/topics/tables")
			if err == nil && !strings.Contains(answer, "NotAuthorizedException") {
				err = errors.New(answer)
			}
			return err
		})
	}
	s := siteOf(t, c.Nodes[0])
	s.Admin, s.User = []string{"admin", secure.Read("admin.password")}, []string{"analyst", secure.Read("analyst.password")}
	s.TableList = append(s.TableList, "--command-config", secure.File("admin.java.properties"))
	maps.Copy(s.Kafka, map[string]string{"security.protocol": "SASL_SSL", "ssl.ca.location": secure.File("ca.crt"),
		"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": s.Admin[0], "sasl.password": s.Admin[1]})
	return s
}
