//go:build e2e

package remedies

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// findings leaves out those that depend on the machine, and those that are only information.
func (s *site) findings() []admin.Finding {
	var report admin.Report
	s.Must(json.Unmarshal([]byte(s.try("", fmt.Sprint("cluster doctor -o json --skip fsync,descriptors --strict=", s.strict)).Stdout), &report))
	return slices.DeleteFunc(report.Findings, func(f admin.Finding) bool {
		machine := f.Check == "disk" && (len(f.Remedies) == 0 || strings.HasPrefix(f.Advice, "enlarge the disk"))
		return machine || f.Severity == admin.Info
	})
}

func (s *site) awaitHealthy() {
	s.Helper()
	s.eventually("doctor to find nothing", func() error {
		if all := s.findings(); len(all) > 0 {
			return fmt.Errorf("%+v", all)
		}
		return nil
	})
}

// advised waits until doctor advises a row for a problem that contains a text.
func (s *site) advised(problem string, row remedy.Entry) (step remedy.Remedy) {
	s.Helper()
	s.eventually("doctor to advise "+row.Row().Name, func() error {
		all := s.findings()
		for _, f := range all {
			found, ok := remedy.Find(f.Remedies, row)
			if ok && strings.Contains(f.Problem, problem) && strings.Contains(f.Advice, found.String()) {
				s.Logf("%s; what to do: %s", f.Problem, f.Advice)
				step, s.lastAdvice = found, f.Advice
				return nil
			}
		}
		return fmt.Errorf("%+v", all)
	})
	return step
}

func (s *site) notAdvised(rows ...remedy.Entry) {
	s.Helper()
	for _, f := range s.findings() {
		for _, row := range rows {
			if _, ok := remedy.Find(f.Remedies, row); ok {
				s.Fatalf("doctor advises %s: %+v", row.Row().Name, f)
			}
		}
	}
}

// obey follows doctor's advice on a problem. fill has pairs of placeholders and their values.
func (s *site) obey(problem string, row remedy.Entry, fill ...string) string {
	s.Helper()
	step := s.advised(problem, row)
	if len(step.Command) > 0 {
		return s.follow(step.String(), row, fill...)
	}
	s.act(step)
	return ""
}

var (
	placeholder = regexp.MustCompile(`\\\{.*?\\\}`)
	offline     = regexp.MustCompile(`^chronik-server (repair|recover|verify-log) `)
)

// follow finds the command of a row in a text, and pastes it into a shell.
func (s *site) follow(text string, row remedy.Entry, fill ...string) string {
	s.Helper()
	const some = "[^`\n]*"
	pattern := placeholder.ReplaceAllString(regexp.QuoteMeta(row.Row().Command), some)
	line := regexp.MustCompile("chronik-server " + pattern + some).FindString(text)
	if line == "" {
		s.Fatalf("no %s in: %s", row.Row().Name, text)
	}
	if row.Row().GivesUp != "" {
		s.contains(text, "gives up ")
	}
	line = strings.NewReplacer(fill...).Replace(line)
	if !offline.MatchString(line) {
		target := "--bootstrap-server " + s.Addrs[0] // or it would reach another cluster
		if s.security != nil {
			target = "--command-config " + s.security.Dir
		}
		s.contains(line, target)
	}
	paste := func(line string) e2e.CommandResult {
		s.Log("$ " + line)
		return s.Exec("", "sh", "-c", `"$0"`+strings.TrimPrefix(line, "chronik-server"), e2e.Binary(s))
	}
	r := paste(line)
	if strings.Contains(r.Stderr, "add --yes") {
		r = paste(line + " --yes")
	}
	return s.succeeded(line, r)
}

// act takes a step that has no command.
func (s *site) act(step remedy.Remedy) {
	s.Helper()
	switch {
	case step.Is(remedy.MoveSetAside):
		s.Must(os.Rename(step.Args[0], filepath.Join(s.TempDir(), "aside")))
		return
	case step.Is(remedy.AcknowledgeLoss):
		s.Must(os.Remove(step.Args[0]))
		return
	case step.Is(remedy.ResumeRetention):
		s.Must(os.Remove(step.Args[1]))
		return
	}
	id, err := strconv.Atoi(step.Args[0])
	s.Must(err)
	n := s.nodes[id]
	switch {
	case step.Is(remedy.StartNode):
	case step.Is(remedy.ReplaceDisk):
		s.Must(os.RemoveAll(n.Dir))
	case step.Is(remedy.DeclareDiskLost):
		s.Must(os.RemoveAll(n.Dir))
		n.Args = append(n.Args, "--lost-directory", step.Args[1])
	default:
		s.Fatalf("cannot %s", step)
	}
	if strings.Contains(s.lastAdvice, "CHRONIK_CLUSTER_SECRET") && !step.Is(remedy.StartNode) {
		n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.security.Read("cluster.secret")}
	}
	n.Launch(s)
	s.awaitNode(id)
}

func (s *site) contains(text, want string) {
	s.Helper()
	if !strings.Contains(text, want) {
		s.Fatalf("no %q in: %s", want, text)
	}
}

func (s *site) matches(text, pattern string) {
	s.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		s.Fatalf("no %q in: %s", pattern, text)
	}
}

// refusedStart returns what a node says when it refuses to start with some arguments.
func (s *site) refusedStart(args []string) string {
	s.Helper()
	r := s.Exec("", e2e.Binary(s), args...)
	if r.Code <= 0 {
		s.Fatalf("the node has started: %+v", r)
	}
	return r.Stderr
}
