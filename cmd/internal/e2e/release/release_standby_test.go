//go:build e2e

package release

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}%s]}`

// standbyCommands run in this order on the standby, with a schema as their input.
var standbyCommands = []string{
	"cluster health -o json", "cluster can-stop 2 -o json", "cluster what-if --lose 2 -o json",
	"cluster unpin local", "cluster pin local", "cluster maintenance off 2", "topic delete local --yes",
	"link list -o json", "link status dr --partitions -o json", "link status missing", "link verify dr -o json",
	"link update dr --rate-limit 0 -o json", "link forward dr -o json", "link forward dr --stop -o json",
	"link promote dr", "link promote dr --fence-source --quiet-period 1ms --yes -o json", "link delete dr --yes -o json",
	"schema diff orders-value -o json", "schema diff orders-value --exit-code", "schema get missing",
	"schema register other - -o json", "schema check other - -o json", "schema config other --compatibility NONE -o json",
	"schema delete other", "schema delete other --yes -o json", "topic violations orders -o json",
}

// linkedPair is a standalone primary, and a standby of a dedicated controller and a broker.
type linkedPair struct {
	t                           *testing.T
	program                     string
	primary, controller, broker *e2e.Node
}

func newLinkedPair(t *testing.T, dir, program string) *linkedPair {
	const common = "log.retention.ms=-1\noffsets.topic.num.partitions=1\noffsets.retention.minutes=50000000\n" +
		"group.initial.rebalance.delay.ms=0"
	ports := e2e.FreePorts(t, 3)
	member := func(id int, role, listener string, env ...string) *e2e.Node {
		n := &e2e.Node{ID: id, Dir: filepath.Join(dir, role), Addr: fmt.Sprint("localhost:", ports[id]), Env: env}
		n.Args = []string{"--config", e2e.ConfigFile(t, common, "process.roles="+role, fmt.Sprint("node.id=", id),
			"log.dirs="+n.Dir, "listeners="+listener+"://"+n.Addr, "controller.listener.names=CONTROLLER",
			fmt.Sprint("controller.quorum.voters=1@localhost:", ports[1]))}
		return n
	}
	return &linkedPair{t: t, program: program,
		primary:    e2e.StandaloneIn(t, filepath.Join(dir, "primary"), "--config", e2e.ConfigFile(t, common)),
		controller: member(1, "controller", "CONTROLLER"),
		broker:     member(2, "broker", "PLAINTEXT", "CHRONIK_METRICS_PORT=0", fmt.Sprint("CHRONIK_RAFT_ADDR=localhost:", ports[0]))}
}

func (p *linkedPair) start() {
	for _, n := range []*e2e.Node{p.primary, p.controller, p.broker} {
		n.Program = p.program
		n.Restart(p.t)
	}
	e2e.Eventually(p.t, time.Minute, "a healthy standby", func() error {
		if r := p.try(p.broker, "", "cluster health"); r.Code != 0 {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

func (p *linkedPair) kill() {
	p.broker.Kill()
	p.controller.Kill()
	p.primary.Kill()
}

func (p *linkedPair) try(n *e2e.Node, in, line string) e2e.CommandResult {
	c := e2e.CommandLine{T: p.t, Addrs: []string{n.Addr}}
	return c.Exec(in, p.program, c.Args(line)...)
}

func (p *linkedPair) run(n *e2e.Node, in, line string) string {
	p.t.Helper()
	r := p.try(n, in, line)
	if r.Code != 0 {
		p.t.Fatalf("%s: %+v", line, r)
	}
	return r.Stdout
}

// TestReleaseStandby opens a release's dedicated controller, schemas and link. The link must resume, and its mirrors
// must be promoted.
func TestReleaseStandby(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	eachRelease(t, []e2e.Release{e2e.ThirdRelease, e2e.SixthRelease}, openStandby)
}

func openStandby(t *testing.T, r e2e.Release) {
	archive, facts := r.File("standby.tar.zst"), r.File("standby.txt")
	if *recordRelease == r.String() {
		recordStandby(t, r, archive)
		observeStandby(t, archive, r.Binary(t)).record(t, facts)
	}
	observeStandby(t, archive, e2e.Binary(t)).include(t, facts)
}

func observeStandby(t *testing.T, archive, program string) observations {
	dir, seen := t.TempDir(), observations{}
	if err := e2e.UnpackDir(archive, dir); err != nil {
		t.Fatal(err)
	}
	p := newLinkedPair(t, dir, program)
	defer p.kill()
	observeData := func(when string) {
		for _, line := range []string{"topic consume orders --to-end", "topic consume local --to-end", "schema list",
			"schema get orders-value", "schema config orders-value", "group reset readers --to-start --dry-run"} {
			eachJSONValue(t, p.run(p.broker, "", line+" -o json"), func(path string, value any) {
				seen.add("%s, %s: %s %#v", when, line, path, value)
			})
		}
	}
	p.start()
	observeData("opened")
	p.run(p.broker, "", "cluster upgrade")
	p.kill()
	p.start()
	observeData("upgraded")
	seen.addShape(t, 0, "link prune dr --dry-run -o json", p.try(p.broker, "", "link prune dr --dry-run -o json"))

	p.run(p.primary, `{"id":3}`, "topic produce orders --value-schema orders-value")
	p.run(p.broker, "", "link update dr --source "+p.primary.Addr)
	p.run(p.broker, "", "link resume dr")
	p.run(p.broker, "", "link status dr --wait 1m")
	for i, line := range standbyCommands {
		seen.addShape(t, i+1, line, p.try(p.broker, fmt.Sprintf(orderSchema, ""), line))
	}
	p.run(p.broker, `{"id":4}`, "topic produce orders --value-schema orders-value")
	seen.add("promoted: %s", strings.Fields(p.run(p.broker, "", "topic consume orders --to-end --decode")))
	return seen
}

func recordStandby(t *testing.T, r e2e.Release, archive string) {
	dir := t.TempDir()
	p := newLinkedPair(t, dir, r.Binary(t))
	p.start()
	p.run(p.primary, "", "topic create orders")
	if r.Level >= 7 {
		p.run(p.primary, "", "topic create orphan")
	}
	for i, field := range []string{"", `,{"name":"note","type":"string","default":""}`} {
		p.run(p.primary, fmt.Sprintf(orderSchema, field), "schema register orders-value -")
		p.run(p.primary, fmt.Sprintf(`{"id":%d}`, i+1), "topic produce orders --value-schema orders-value")
	}
	p.run(p.primary, "", "schema config orders-value --compatibility FULL")
	p.run(p.primary, "", "topic consume orders --to-end --group readers")
	p.run(p.broker, "", "topic create local --config deletion.protection=true")
	p.run(p.broker, "a\nb\n", "topic produce local")
	p.run(p.broker, "", "cluster pin local")
	p.run(p.broker, "", "link create dr --source "+p.primary.Addr)
	p.run(p.broker, "", "link status dr --wait 1m")
	if r.Level >= 7 {
		p.run(p.broker, "", "link update dr --prune-after 876000h")
		p.run(p.primary, "", "topic delete orphan --yes")
		e2e.Eventually(t, time.Minute, "an orphaned mirror", func() error {
			if out := p.run(p.broker, "", "link status dr -o json"); !strings.Contains(out, `"orphaned"`) {
				return errors.New(out)
			}
			return nil
		})
	}
	p.run(p.broker, "", "link pause dr") // the primary's port will belong to someone else
	p.kill()
	if err := e2e.PackDir(dir, archive); err != nil {
		t.Fatal(err)
	}
}
