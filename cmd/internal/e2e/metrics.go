package e2e

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// MetricsAddr returns the address of the node's HTTP server.
func (n *Node) MetricsAddr() string {
	return "localhost:" + n.Args[slices.Index(n.Args, "--metrics-port")+1]
}

// Web has a timeout, in case a node does not respond.
var Web = http.Client{Timeout: 30 * time.Second}

// Get returns the response of the node's HTTP server, whatever its status.
func (n *Node) Get(path string) (string, error) {
	r, err := Web.Get("http://" + n.MetricsAddr() + path)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return strings.TrimSpace(string(b)), err
}

// Metric returns the value of a metric at /metrics.
func Metric(t testing.TB, n *Node, name string) int64 {
	t.Helper()
	text, err := n.Get("/metrics")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^` + name + ` (\d+)`).FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("no metric %s", name)
	}
	v, _ := strconv.ParseInt(m[1], 10, 64)
	return v
}

// AwaitSeries waits until a node has a metric whose line matches the regular expression.
func AwaitSeries(t testing.TB, n *Node, line string) {
	t.Helper()
	want := regexp.MustCompile("(?m)^" + line)
	name := regexp.MustCompile(`^\w+`).FindString(line)
	Eventually(t, time.Minute, "a series "+line, func() error {
		text, err := n.Get("/metrics")
		if err != nil || want.MatchString(text) {
			return err
		}
		alike := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool { return !strings.HasPrefix(l, name[:min(len(name), 13)]) })
		return fmt.Errorf("node %d has %d like it: %s", n.ID, len(alike), strings.Join(alike[:min(len(alike), 20)], "\n"))
	})
}
