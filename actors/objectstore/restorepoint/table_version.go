package restorepoint

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
)

// ProgressProperty is the Iceberg table property that stores the cluster.TableProgress.
const ProgressProperty = "chronik.progress"

// SaveLaterRows is the advice for rows that a restore has left in the old prefix.
const SaveLaterRows = "keep the old prefix and those files until you have saved the rows that you need; engines can open a metadata file " +
	"without a catalog, at the location that it records; then restart the nodes without the restore options"

// TableFiles implements iceberg.Files for reading, within one job.
type TableFiles struct {
	Ctx   context.Context
	Store objectstore.Store
	Dir   string
}

func (f TableFiles) Read(name string) ([]byte, error) {
	return f.Store.Get(f.Ctx, f.Dir+name, iceberg.MaxFileSize)
}

func (TableFiles) Write(string, []byte) error {
	panic("BUG: a write to a table that is open for reading")
}

// TableVersion is a metadata file of a table, with the files of its current snapshot.
type TableVersion struct {
	cluster.TableSource
	Location string
	Rows     int64
	Progress cluster.TableProgress
	// Files begin with the metadata file. A size of 0 is unknown.
	Files []objectstore.Object
	// Err is set if the last entry of Files is missing or corrupt. The list may then be incomplete.
	Err error
	// Lost lists the keys of the files that are missing, unreadable or of the wrong size. Compare sets it.
	Lost []string
	// Later lists the URLs of versions, or of the table's directory, that may have rows which this version lacks.
	Later []string
}

// ReadTable reads the version that a source names. A missing or corrupt file is reported in TableVersion.Err, not as an error.
func ReadTable(ctx context.Context, s objectstore.Store, source cluster.TableSource) (*TableVersion, error) {
	dir := source.Dir()
	v := &TableVersion{TableSource: source, Files: []objectstore.Object{{Key: dir + source.Metadata}}}
	t, err := iceberg.Open(TableFiles{ctx, s, dir}, source.Metadata)
	if err == nil {
		if v.Progress, err = ReadProgress(t); err != nil {
			err = corrupt(dir+source.Metadata, "it has no positions")
		}
	}
	if err == nil {
		v.Location, v.Rows = t.Location(), t.Totals().Rows
		err = t.CurrentFiles(func(name string, size int64) bool {
			v.Files = append(v.Files, objectstore.Object{Key: dir + name, Size: size})
			return true
		})
	}
	if Damaged(err) {
		v.Err, err = err, nil
	}
	return v, err
}

// ReadProgress returns the progress that a version has recorded.
func ReadProgress(t *iceberg.Table) (p cluster.TableProgress, _ error) {
	err := json.Unmarshal([]byte(t.Property(ProgressProperty)), &p)
	return p, err
}

// CompareVersions orders two metadata files of a table by table generation, and then by version.
func CompareVersions(a, b cluster.TableSource) int {
	versionA, _, _ := iceberg.ParseName(a.Metadata)
	versionB, _, _ := iceberg.ParseName(b.Metadata)
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(versionA, versionB))
}

// Compare sets Lost, given the sizes of a listing by key.
func (v *TableVersion) Compare(sizes map[string]int64) {
	for i, f := range v.Files {
		size, found := sizes[f.Key]
		resized, unreadable := f.Size != 0 && size != f.Size, v.Err != nil && i == len(v.Files)-1
		if !found || resized || unreadable {
			v.Lost = append(v.Lost, f.Key)
		}
	}
}

// URL returns where the metadata file is.
func (v *TableVersion) URL() string { return strings.TrimPrefix(v.Store+"/"+v.Files[0].Key, "/") }

// ParseTableKey splits a key below a table's root into the table generation and the file name.
func ParseTableKey(root, key string) (generation int64, name string, ok bool) {
	dir, name, _ := strings.Cut(strings.TrimPrefix(key, root), "/")
	n, err := strconv.ParseUint(dir, 10, 31)
	return int64(n), name, err == nil && name != ""
}

// UnknownTables returns the roots of the tables that exist in the store but not in the metadata image. After an error,
// it returns those found so far.
func UnknownTables(ctx context.Context, s objectstore.Store, im *cluster.Image) (roots []string, _ error) {
	seen := map[string]bool{}
	for _, t := range im.Tables {
		seen[t.Root()] = true
	}
	for after := ""; ; {
		page, err := s.List(ctx, cluster.TablesDir, after)
		if err != nil {
			return roots, err
		}
		after = page.Next
		for _, o := range page.Objects {
			id, _, _ := strings.Cut(strings.TrimPrefix(o.Key, cluster.TablesDir), "/")
			root := cluster.TablesDir + id + "/"
			if _, _, ok := ParseTableKey(root, o.Key); !ok {
				continue
			}
			if !seen[root] {
				seen[root] = true
				roots = append(roots, root)
			}
			after = max(after, root+"_") // skips the table's other files
		}
		if page.Next == "" {
			return roots, nil
		}
	}
}

// TableVersions returns a source's highest versions, including those of later table generations, followed by the version
// that source itself names. An ambiguous version may precede them; see tableHistory.
func TableVersions(ctx context.Context, s objectstore.Store, source cluster.TableSource) ([]*TableVersion, error) {
	sizes := map[string]int64{}
	var highest []cluster.TableSource // coordinators may have competed for a version
	top, history := source, newTableHistory(source)
	err := objectstore.Walk(ctx, s, source.Root(), func(o objectstore.Object) error {
		sizes[o.Key] = o.Size
		generation, name, ok := ParseTableKey(source.Root(), o.Key)
		_, metadata, _ := iceberg.ParseName(name)
		version := source
		version.Generation, version.Metadata = generation, name
		order := CompareVersions(version, top)
		if !ok || !metadata || order < 0 {
			return nil
		}
		if own, err := history.owns(ctx, s, version); !own {
			return err
		}
		if order > 0 {
			highest = slices.DeleteFunc(highest, func(h cluster.TableSource) bool { return h.Generation == generation })
		}
		if order > 0 || len(highest) > 0 {
			top = version
			highest = append(highest, top)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if source.Metadata != "" {
		highest = append(highest, source)
	}
	own, err := readTables(ctx, s, highest, sizes)
	if err != nil {
		return nil, err
	}
	ambiguous, err := readTables(ctx, s, history.ambiguousAfter(top), sizes)
	if err != nil {
		return nil, err
	}
	return history.merge(own, ambiguous, sizes), nil
}

// readTables reads some versions, and compares them with the sizes of a listing.
func readTables(ctx context.Context, s objectstore.Store, sources []cluster.TableSource, sizes map[string]int64) (all []*TableVersion, _ error) {
	for _, source := range sources {
		v, err := ReadTable(ctx, s, source)
		if err != nil {
			return nil, err
		}
		v.Compare(sizes)
		all = append(all, v)
	}
	return all, nil
}

// CorruptFiles is the set of source files that have failed their checksums during a restore. A listing cannot detect them.
type CorruptFiles map[StoredFile]bool

// StoredFile identifies a file by its store's URL and its key.
type StoredFile struct{ Store, Key string }

func (c CorruptFiles) addToLost(v *TableVersion) {
	for _, f := range v.Files {
		if c[StoredFile{v.Store, f.Key}] && !slices.Contains(v.Lost, f.Key) {
			v.Lost = append(v.Lost, f.Key)
		}
	}
}

func (v *TableVersion) whole() bool { return len(v.Lost) == 0 }

// ChooseTable returns the version from which to restore the table whose directory is own, or nil if the table is empty.
// It chooses the source's newest version if the table has only gained rows since the restore point, and otherwise the
// point's version. If the point's version has lost files, it prefers an intact version that differs only by repairs. A
// partial restore accepts lost files only if no such version is intact. If no readable version has the point's rows, it
// falls back to another version, even one with other rows. The caller must report a non-empty note as a gap in the table.
func ChooseTable(ctx context.Context, open func(string) (objectstore.Store, error), seed *cluster.TableSeed,
	own cluster.TableSource, corrupt CorruptFiles) (chosen *TableVersion, note string, _ error) {
	continues := func(v *TableVersion) bool { return v.ID == own.ID && v.Generation == own.Generation }
	hasPointRows := func(v *TableVersion) bool {
		onlyGained := seed.OnlyGained(v.Rows, &v.Progress)
		return v.Err == nil && (slices.Contains(seed.Sources, v.TableSource) || (continues(v) && onlyGained))
	}
	var rejected []*TableVersion
	for _, source := range seed.Sources {
		var versions []*TableVersion
		s, err := open(source.Store)
		if err == nil {
			versions, err = TableVersions(ctx, s, source)
		}
		dispensable := seed.Partial && slices.ContainsFunc(rejected, hasPointRows)
		if err != nil && (!dispensable || errors.Is(err, objectstore.ErrUnavailable)) {
			return nil, "", err
		}
		for i, v := range versions {
			corrupt.addToLost(v)
			if v.whole() && hasPointRows(v) {
				return v, v.compareLater(slices.Concat(rejected, v.laterGenerations(versions[i+1:])), own), nil
			}
			rejected = append(rejected, v)
		}
	}
	i := slices.IndexFunc(rejected, func(v *TableVersion) bool { return v.whole() && continues(v) && seed.OnlyRepaired(&v.Progress) })
	switch broken := slices.IndexFunc(rejected, hasPointRows); {
	case i >= 0:
	case broken >= 0 && seed.Partial:
		v := rejected[broken]
		return v, v.compareLater(slices.Concat(rejected[:broken], v.laterGenerations(rejected[broken+1:])), own), nil
	case broken >= 0 && seed.Rows > 0: // fail: any other version would give up the point's intact rows
	default:
		i = slices.IndexFunc(rejected, func(v *TableVersion) bool { return v.whole() || (seed.Partial && v.Err == nil) })
	}
	if i >= 0 {
		if seed.Rows > 0 {
			note = fmt.Sprintf("the version of the restore point, with %d rows, is lost; restored %s instead", seed.Rows, rejected[i].URL())
		} else if seed.Progress == nil && rejected[i].Generation > seed.Sources[0].Generation {
			note = "the table was dropped after the restore point, which has not kept its rows; restored " + rejected[i].URL() + " instead"
		}
		return rejected[i], cmp.Or(note, rejected[i].compareLater(rejected[i+1:], own)), nil
	}
	if len(rejected) > 0 {
		v := rejected[len(rejected)-1]
		return nil, "", fmt.Errorf("%w: %s of %s is missing or corrupt", objectstore.ErrNotFound, path.Base(v.Lost[0]), v.URL())
	}
	if seed.MayBeEmpty {
		return nil, "", nil
	}
	return nil, "", fmt.Errorf("%w: %s/%s has no metadata file", objectstore.ErrNotFound, seed.Sources[0].Store, seed.Sources[0].Dir())
}

// laterGenerations returns the versions whose table generation is higher than v's.
func (v *TableVersion) laterGenerations(versions []*TableVersion) []*TableVersion {
	return slices.DeleteFunc(slices.Clone(versions), func(other *TableVersion) bool { return other.Generation <= v.Generation })
}

// compareLater sets Later, and describes how v differs from the rejected versions of the table.
func (v *TableVersion) compareLater(rejected []*TableVersion, own cluster.TableSource) (note string) {
	for _, other := range rejected {
		refilled := other.Generation > v.Generation && other.Rows > 0
		if other.ID == own.ID && (refilled || other.Err != nil || other.Progress.Appended > v.Progress.Appended) {
			v.Later = append(v.Later, other.URL())
			note = cmp.Or(note, "the rows that the table got after the restore point were not restored, and are only in "+other.URL())
		} else if !v.whole() && other.Rows > 0 { // a merge may have copied the rows of the lost files
			v.Later = append(v.Later, other.URL())
		}
		if erased := other.Progress.Rewrites.Erased; len(erased) > 0 && !slices.Equal(erased, v.Progress.Rewrites.Erased) {
			note = "rows that were erased after the restore point are back; erase them again"
		}
	}
	return note
}
