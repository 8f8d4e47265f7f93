//go:build e2e

package actortest

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// storedKind is a row of the damage matrix.
type storedKind struct {
	name string
	// pattern matches a path below data/, or a key of the object store.
	pattern *regexp.Regexp
	// fixtures are those in which it is damaged. Each must have one.
	fixtures []string
}

func kindRow(name, pattern, fixtures string) storedKind {
	return storedKind{name, regexp.MustCompile("^(" + pattern + ")$"), strings.Fields(fixtures)}
}

// storedKinds has a row for everything that a node stores. The first match counts.
var storedKinds = []storedKind{
	kindRow("set-aside", `data/set-aside-\d+/.*`, "repaired"),
	kindRow("repair-moves", `data/repairing/moves(\.copy)?`, "repairing"),
	kindRow("repair-stage", `data/repairing/.*`, "repairing"),
	kindRow("rejoining", `data/rejoining(\.done)?/.*`, "rejoining"),
	kindRow("rolled-back", `data/rolled-back-\w+/.*`, "rejoined"),
	kindRow("leftover", `data/(.*\.new|segments/.*\.deleted/.*|id-taken)`, "leftovers"),
	kindRow("format", `data/format\.json`, "single alone three two secured-single secured"),
	kindRow("properties", `data/meta\.properties`, "single two"),
	kindRow("lock", `data/lock`, "leftovers"),
	kindRow("snapshot", `data/metadata\.snapshot`, "single alone three two secured"),
	kindRow("readable", `data/metadata\.json`, "single two"),
	kindRow("security", `data/security\.json`, "secured-single secured"),
	kindRow("audit", `data/audit\.log(\.\d+)?`, "single two"),
	kindRow("witness", `data/wal\.witness`, "single alone three two"),
	kindRow("reserve", `data/(.*/0{8}\.wal|segments/reserve)`, "single two"),
	kindRow("scrub", `data/segments/scrub`, "leftovers"),
	kindRow("wal", `data/wal/\d+\.wal`, "single alone three two two-busy"),
	kindRow("kept", `data/wal/\d+\.data`, "single alone three two"),
	kindRow("drained", `data/segments/drained/\d+\.data`, "recycling"),
	kindRow("journal", `data/segments/journal/\d+\.wal`, "single alone three two"),
	kindRow("manifest", `data/segments/\d+/manifest`, "single alone three two"),
	kindRow("copy", `data/segments/\d+/copy`, "copying"),
	kindRow("log", `data/segments/\d+/\d+\.log`, "single alone three two"),
	kindRow("idx", `data/segments/\d+/\d+\.idx`, "single alone three two"),
	kindRow("compacted", `data/segments/\d+/\d+-\d+\.(log|idx)`, "single alone three two"),
	kindRow("ref", `data/segments/\d+/[\d-]+\.ref`, "single alone three two"),
	kindRow("txn", `data/segments/\d+/[\d-]+\.txn`, "single alone three two"),

	kindRow("claim", `owner/[^/]+/claim-.*`, "single three"),
	kindRow("notice", `owner/[^/]+/copy-.*`, "fenced"),
	kindRow("marker", `owner/[^/]+/[0-9a-f]+`, "single three"),
	kindRow("transit", `transit/\d+/[^/]+`, "leftovers"),
	kindRow("tiered", `segments/.*/\d+-\d+-[0-9a-f]+(\.era\d+)?(\.branch\d+)?`, "single three"),
	kindRow("page", `segments/.*\.index\d`, "single three"),
	kindRow("topic-tombstone", `segments/[^/]+/-deleted`, "deleting"),
	kindRow("point-tombstone", `backups/deleted/.*`, "deleting"),
	kindRow("verdict", `backups/corrupt/.*`, "corrupt-point"),
	kindRow("pending", `backups/pending/.*`, "uploading"),
	kindRow("suspended", `backups/suspended/.*`, "suspended"),
	kindRow("progress", `backups/data/[^/]+/progress-.*`, "suspended"),
	kindRow("ledger", `backups/checked/.*`, "single"),
	kindRow("pack", `backups/data/[^/]+/pack-.*`, "single three"),
	kindRow("part", `backups/data/[^/]+/part-.*`, "single three"),
	kindRow("catalog", `backups/data/[^/]+/catalog-.*`, "single three"),
	kindRow("point", `backups/points/.*`, "single three"),
	kindRow("point-copy", `backups/copies/.*`, "single three"),
}

func storedKindOf(t *testing.T, name string) string {
	t.Helper()
	for _, k := range storedKinds {
		if k.pattern.MatchString(name) {
			return k.name
		}
	}
	t.Fatalf("%s has no row in storedKinds", name)
	return ""
}

func isLocalFile(name string) bool { return strings.HasPrefix(name, "data/") }

// damagesOf returns the columns of the matrix: what becomes of a file with some older versions. nil removes it.
func damagesOf(b []byte, older [][]byte) map[string][]byte {
	all := map[string][]byte{"removed": nil}
	if len(b) == 0 {
		return all
	}
	var used []int // preallocated files are mostly zeros
	for i := range b {
		if b[i] != 0 {
			used = append(used, i)
		}
	}
	if used == nil {
		used = []int{len(b) / 2}
	}
	middle, last := used[len(used)/2], used[len(used)-1]
	all["emptied"], all["cut"], all["zeroed"] = []byte{}, b[:middle], bytes.Clone(b)
	clear(all["zeroed"][:min(512, len(b))])
	for name, at := range map[string]int{"flipped-head": min(8, last), "flipped": middle, "flipped-end": last} {
		all[name] = bytes.Clone(b)
		all[name][at] ^= 1
	}
	if len(older) > 0 {
		all["older"] = older[len(older)-1]
	}
	if len(older) > 1 {
		all["oldest"] = older[0]
	}
	return all
}

// targets returns the files of a kind to damage: the first and the last, on a single node of each directory. Files
// of logs and staging directories all differ in their roles.
func (f *matrixFixture) targets(t *testing.T, kind string) (chosen []string) {
	groups := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(f.stored)) {
		if storedKindOf(t, name) != kind {
			continue
		}
		group := ""
		if kind == "wal" || kind == "journal" || kind == "rejoining" || kind == "repair-stage" {
			group = name
		} else if len(f.disks) == 1 && kind != "set-aside" {
			group = path.Dir(name)
		}
		groups[group] = append(groups[group], name)
	}
	for _, names := range groups {
		chosen = append(chosen, names[0], names[len(names)-1])
	}
	if len(chosen) == 0 {
		t.Fatalf("the fixture has no %s", kind)
	}
	slices.Sort(chosen)
	return slices.Compact(chosen)
}

// restoreOrder stands for an empty node that restores the newest point.
const restoreOrder = "restore"

// orders returns the orders in which the nodes start. An object belongs to no node.
func (f *matrixFixture) orders(name string) []string {
	all := "123"[:len(f.disks)]
	if !isLocalFile(name) {
		return []string{all, restoreOrder}
	} else if len(f.disks) == 1 {
		return []string{all}
	}
	return []string{"123", "132", "213", "231", "312", "321"}
}

// TestDamageMatrix damages one file or object of a stopped cluster in each cell. The cluster must then serve every record,
// or report the damage with a remedy that works. Cells are named FIXTURE/KIND/FILE/DAMAGE/ORDER.
func TestDamageMatrix(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, name := range slices.Sorted(maps.Keys(matrixFixtures)) {
		t.Run(name, func(t *testing.T) {
			f := matrixFixtures[name](t)
			for _, k := range storedKinds {
				if slices.Contains(k.fixtures, name) {
					t.Run(k.name, func(t *testing.T) { f.runRow(t, k.name) })
				}
			}
		})
	}
}

// pinnedCells are in every sample, because each is the only test of a check.
var pinnedCells = regexp.MustCompile(`/single/(format|snapshot|wal)/\d+/flipped-head|/single/ref/\d+/removed|` +
	`/(repair-moves|repair-stage)/\d+/cut|/(security|rejoining)/\d+/(removed|flipped)/123|` +
	`/two-busy/wal/\d+/older/132|/repair-stage/\d+/removed`)

func (f *matrixFixture) runRow(t *testing.T, kind string) {
	cells := map[string]matrixCell{}
	for i, name := range f.targets(t, kind) {
		for damage, content := range damagesOf(f.stored[name], f.olderVersions(t, name)) {
			for _, order := range f.orders(name) {
				cells[fmt.Sprintf("%d/%s/%s", i, damage, order)] = matrixCell{name, content, order}
			}
		}
	}
	seed := func(cell string) int { return int(crc32.ChecksumIEEE([]byte(cell + t.Name()))) }
	names := slices.SortedFunc(maps.Keys(cells), func(a, b string) int { return seed(a) - seed(b) })
	sample := suite.Size(t, 6/len(f.disks), len(names))
	for i, name := range names {
		if i >= sample && !pinnedCells.MatchString(t.Name()+"/"+name) {
			continue
		}
		seed := uint64(seed(name))
		t.Run(name, func(t *testing.T) { cells[name].run(t, f, seed) })
	}
}

// TestDamageMatrixHasAllKinds checks the documented names. Fixtures and cells check those that nodes really write.
func TestDamageMatrixHasAllKinds(t *testing.T) {
	example := strings.NewReplacer("DIR", "data", "    ", "data/segments/1/", "//\t", "", "N", "1", "G", "1", "B", "1", "*", "1")
	for file, pattern := range map[string]string{
		"../../wal/FORMAT.md":                `(?m)^(DIR/|    )[^\s,]+`,
		"../objectstore/restorepoint/doc.go": `(?m)^//\tbackups/\S+`,
	} {
		text, err := os.ReadFile(file)
		names := regexp.MustCompile(pattern).FindAllString(string(text), -1)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s lists nothing: %v", file, err)
		}
		for _, name := range names {
			if name != "DIR/segments/journal/" && name != "DIR/segments/G/" { // their files have rows
				storedKindOf(t, example.Replace(name))
			}
		}
	}
	for _, k := range storedKinds {
		if len(k.fixtures) == 0 || slices.ContainsFunc(k.fixtures, func(f string) bool { return matrixFixtures[f] == nil }) {
			t.Errorf("%s: unknown fixture in %q", k.name, k.fixtures)
		}
	}
}
