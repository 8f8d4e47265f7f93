package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	stateDir  = ".cache/verify"
	partLimit = 25 * time.Minute
)

// code identifies what was tested.
type code struct {
	Commit string // with "+" if the files differ from it
	Tree   string // git's hash of the files, committed or not
}

func currentCode() (code, error) {
	// A copy of the index lets git skip unchanged files, and leaves the real one alone.
	out, err := output(`[ -z "$(git rev-parse --show-prefix)" ] &&
		index=$(mktemp) && trap 'rm "$index"' EXIT && cp -p "$(git rev-parse --git-path index)" "$index" &&
		export GIT_INDEX_FILE=$index && git add -A && git write-tree && git rev-parse HEAD^{tree} --short HEAD`)
	if err != nil {
		return code{}, fmt.Errorf("run this in the root of a git clone: %w", err)
	}
	tree, committed, commit := out[0], out[1], out[2]
	if tree != committed {
		commit += "+"
	}
	return code{commit, tree}, nil
}

// output runs a script, and returns the lines that it prints.
func output(script string) ([]string, error) {
	cmd := exec.Command("bash", "-c", script)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	return strings.Split(strings.TrimSpace(string(out)), "\n"), err
}

// verdict is what is known of a part.
type verdict struct {
	code
	Part    string
	Jobs    int             // 0 until the part has started
	Results map[string]bool // whether each finished job passed
	Took    time.Duration
}

func newVerdict(part string, c code) *verdict {
	return &verdict{code: c, Part: part, Results: map[string]bool{}}
}

func (v *verdict) dir() string { return filepath.Join(stateDir, v.Part) }

func load(part string) (*verdict, error) {
	v := newVerdict(part, code{})
	text, err := os.ReadFile(v.dir() + ".json")
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s.json: %w; delete it to run the part again", v.dir(), err)
	}
	return v, nil
}

func (v *verdict) save() error {
	text, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(v.dir()+".tmp", text, 0o644)
	}
	if err != nil {
		return err
	}
	return os.Rename(v.dir()+".tmp", v.dir()+".json")
}

func (v *verdict) failed() (jobs []string) {
	for job, passed := range v.Results {
		if !passed {
			jobs = append(jobs, job)
		}
	}
	slices.Sort(jobs)
	return jobs
}

func (v *verdict) finished() bool { return v.Jobs > 0 && len(v.Results) == v.Jobs }
func (v *verdict) passed() bool   { return v.finished() && len(v.failed()) == 0 }

// line returns the verdict's row of the report.
func (v *verdict) line(now code) string {
	if v.Jobs == 0 {
		return v.Part + "\t\t\tnot run\n"
	}
	var words []string
	if v.Tree != now.Tree {
		words = append(words, "stale")
	}
	if v.passed() {
		words = append(words, "passed")
	}
	if !v.finished() {
		words = append(words, fmt.Sprintf("stopped after %d of %d jobs", len(v.Results), v.Jobs))
	}
	if failed := v.failed(); len(failed) > 0 {
		words = append(words, fmt.Sprintf("FAILED %s; see %s", strings.Join(failed, " "), v.dir()))
	}
	if v.Took > partLimit {
		words = append(words, "too long; give its subject more parts in cmd/verify/parts.go")
	}
	return fmt.Sprintf("%s\t%s\t%v\t%s\n", v.Part, v.Commit, v.Took.Round(time.Second), strings.Join(words, ", "))
}
