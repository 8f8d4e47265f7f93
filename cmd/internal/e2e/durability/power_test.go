//go:build e2e

package durability

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestPowerCuts simulates power failures of one, two or all nodes of a cluster at once, under load. Unsynced
// data is lost, but everything acknowledged must be there. CHRONIK_COUNT is the number of cycles (2 or 10).
func TestPowerCuts(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	cycles, seed := suite.Count(t, 2, 10), suite.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 3))
	c, disks := clusterOnDisks(t, 3<<30)
	e2e.CreateTopic(t, c.Addrs(), "cuts", 6, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "cuts", 4, 250)
	load.Observe(t, 6)
	load.ComeAndGo(t)
	load.AddBulk(t, 3)
	worst, cut := time.Duration(0), 0
	for i := range cycles {
		victims := rng.Perm(3)[:3-i%3]
		cut += len(victims)
		load.AwaitMore(t, int64(200+rng.IntN(800)), 60*time.Second)
		cutPower(t, c, disks, victims)
		worst = max(worst, load.AwaitMore(t, 1, 60*time.Second))
		for _, v := range victims {
			c.Nodes[v].WaitLine(t, e2e.ReadyLine, 30*time.Second)
		}
	}
	t.Logf("%d nodes lost their power in %d cuts; longest wait for the next acknowledgement: %v", cut, cycles, worst)
	load.Verify(t)
	c.AwaitInSync(t, "cuts") // what a node had and nobody else did is still in its log until its leader has told it
	c.StopAll(t)
	for p := range 6 {
		c.SameOnDisk(t, fmt.Sprintf("cuts-%d", p))
	}
}

// clusterOnDisks starts three nodes, each on a disk whose power can be cut.
func clusterOnDisks(t *testing.T, size int64, flags ...string) (*e2e.Cluster, []*e2e.Disk) {
	t.Helper()
	c := e2e.NewCluster(t, 3, flags...)
	disks := make([]*e2e.Disk, 3)
	for i, n := range c.Nodes {
		disks[i] = e2e.NewDisk(t, size)
		dir := filepath.Join(disks[i].Dir, "node")
		n.Args[indexOf(t, n.Args, n.Dir)], n.Dir = dir, dir
	}
	for _, n := range c.Nodes {
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	return c, disks
}

// cutPower cuts the power of some nodes at once, and launches them again.
func cutPower(t *testing.T, c *e2e.Cluster, disks []*e2e.Disk, victims []int) {
	t.Helper()
	for _, v := range victims {
		disks[v].Cut(t)
	}
	for _, v := range victims {
		c.Nodes[v].Kill()
		c.Nodes[v].WaitExit(t, 10*time.Second)
	}
	for _, v := range victims {
		disks[v].Power(t)
		c.Nodes[v].Launch(t)
	}
}

func indexOf(t testing.TB, list []string, what string) int {
	t.Helper()
	for i, s := range list {
		if s == what {
			return i
		}
	}
	t.Fatalf("%s is not among %v", what, list)
	return 0
}

// TestPowerCutControl validates TestPowerCuts: after the same failure, a server that was built without syncs
// must have lost acknowledged records.
func TestPowerCutControl(t *testing.T) {
	suite.Require(t, suite.Extended)
	d := e2e.NewDisk(t, 2<<30)
	n := e2e.StandaloneIn(t, filepath.Join(d.Dir, "node"))
	n.Program, n.Damaged = withoutSync(t), true
	n.Restart(t)
	e2e.CreateTopic(t, []string{n.Addr}, "cuts", 1, 1, nil)
	d.Sync(t)                                                                                                                          // the server itself is to start again
	load := e2e.StartLoad(t, []string{n.Addr}, "cuts", 2, 250, kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(5*time.Second)) // they give up soon
	load.AwaitMore(t, 300, 30*time.Second)
	d.Cut(t)
	n.Kill()
	n.WaitExit(t, 10*time.Second)
	load.Stop()
	acked := load.Count()
	d.Power(t)
	n.Restart(t)
	there := len(e2e.ReadAll(t, []string{n.Addr}, "cuts"))
	t.Logf("of %d acknowledged records %d are there", acked, there)
	if int64(there) >= acked {
		t.Error("a server that syncs nothing lost nothing: cutting the power is not what this test takes it for")
	}
}

// withoutSync builds a server whose syncs do nothing and whose writes all stay in the page cache.
func withoutSync(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for file, changes := range map[string][][2]string{
		"os.go": {
			{"return o.syncs.run(datasync)", "return nil"},
			{"{ return o.f.Sync() }", "{ return nil }"},
			{"\treturn o.f.Sync()\n", "\treturn nil\n"},
			{"\treturn d.Sync()\n", "\treturn nil\n"},
		},
		"direct.go": {{"\tif block == 0 {", "\tif block >= 0 {"}},
	} {
		from, err := filepath.Abs(filepath.Join("../../../../wal/vfs", file))
		if err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		s := string(b)
		for _, c := range changes {
			if !strings.Contains(s, c[0]) {
				t.Fatalf("%s does not contain %q any more", file, c[0])
			}
			s = strings.ReplaceAll(s, c[0], c[1])
		}
		to := filepath.Join(dir, file)
		if err := os.WriteFile(to, []byte(s), 0o644); err != nil {
			t.Fatal(err)
		}
		overlay.Replace[from] = to
	}
	b, err := json.Marshal(overlay)
	if err != nil {
		t.Fatal(err)
	}
	list, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "chronik-server")
	if err := os.WriteFile(list, b, 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-overlay", list, "-o", program, "chronik/cmd/chronik-server").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}
