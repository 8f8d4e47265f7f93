package table

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// maxCopyTime ends a round of a long copy, so that other tables get their turn.
const maxCopyTime = 10 * time.Second

var errNotCopied = errors.New("cannot copy the table from its restore source")

// tableCopy is the progress of a restore. After a failure, or on another node, it is planned again from the listings.
type tableCopy struct {
	seed    *cluster.TableSeed
	from    *restorepoint.TableVersion // nil if the table is empty
	store   objectstore.Store          // of from
	note    string
	next    cluster.Table
	pending []pendingFile
	corrupt restorepoint.CorruptFiles
}

// pendingFile is a file of the source that has yet to be copied.
type pendingFile struct {
	objectstore.Object
	name     string // of the copy
	verified bool   // a data file of the version: the copy fails unless its checksum matches
}

// restore replaces all other steps of a round while the table has a seed. It copies the data files, and then commits
// manifests that reference the copies.
func (r *round) restore() {
	if t := r.tracked.task; t.running() {
		t.fail(errors.New("the table is being restored; wait for that, or see `cluster doctor`"))
	}
	c := r.tracked.copy
	r.tracked.copy = nil
	r.step(func() (err error) {
		if err := r.objects.Admit(r.dir.ctx, objectstore.OpPut, r.state.Dir()); err != nil {
			return err
		}
		if c == nil || c.seed != r.state.Seed {
			c, err = r.dir.planCopy(r.state, restorepoint.CorruptFiles{})
		}
		for end := r.now() + maxCopyTime; err == nil && len(c.pending) > 0 && r.now() < end; {
			f := c.pending[0]
			c.pending = c.pending[1:]
			err = confirmLoss(func() error { return r.dir.copyFile(c, f) })
			if f.verified && isLoss(err) { // choose again: another version may not need this file
				c.corrupt[restorepoint.StoredFile{Store: c.from.Store, Key: f.Key}] = true
				c, err = r.dir.planCopy(r.state, c.corrupt)
			}
		}
		if err != nil && !errors.Is(err, objectstore.ErrUnavailable) && !errors.Is(err, objectstore.ErrFenced) {
			return fmt.Errorf("%w: %w", errNotCopied, err)
		}
		return err
	}, func() {
		switch {
		case len(c.pending) > 0:
			r.tracked.copy = c
			r.again()
		case c.from == nil:
			r.committer.commit(r.state, &c.next, r.then(r.again))
		default:
			r.commitCopy(c)
		}
	})
}

// planCopy chooses the version to restore, and lists the files that remain to be copied.
func (d *directory) planCopy(t *cluster.Table, corrupt restorepoint.CorruptFiles) (c *tableCopy, err error) {
	c = &tableCopy{seed: t.Seed, next: *t, corrupt: corrupt}
	c.next.Seed = nil
	c.from, c.note, err = d.chooseSource(t, corrupt)
	if err != nil || c.from == nil {
		return c, err
	}
	if c.from.ID == t.ID() && c.from.Generation > t.Generation {
		c.next.Generation, c.next.Dropping = c.from.Generation, true
	}
	copied := map[string]int64{}
	err = objectstore.Walk(d.ctx, d.objects, c.next.Dir(), func(o objectstore.Object) error {
		copied[path.Base(o.Key)] = o.Size
		return nil
	})
	if err != nil {
		return nil, err
	}
	intact := map[string]bool{}
	for _, f := range c.from.Files {
		name := path.Base(f.Key)
		if slices.Contains(c.from.Lost, f.Key) || corrupt[restorepoint.StoredFile{Store: c.from.Store, Key: f.Key}] {
			intact[f.Key] = false
			continue
		}
		intact[f.Key] = true
		wanted := iceberg.IsDataFile(name) || c.from.Err != nil
		if iceberg.IsSidecar(name) || (wanted && copied[name] != f.Size) {
			c.pending = append(c.pending, pendingFile{Object: f, name: name, verified: iceberg.IsDataFile(name)})
		}
	}
	c.store, err = d.objects.Open(c.from.Store)
	target := d.directory(d.ctx, &c.next)
	needsRepair := len(c.from.Lost) > 0 || c.from.Progress.Rewrites.Refill != nil
	if err == nil && needsRepair {
		err = target.planSalvage(c, intact, copied)
	}
	if err != nil {
		return nil, err
	}
	return c, target.inheritCopy(c, copied)
}

// planSalvage adds to the plan the data files in which a repair looks for lost rows: corrupt ones, and those that the
// version does not reference. intact maps the key of each referenced file to whether it is intact; copied maps the names of
// the files already copied to their sizes.
func (d *directory) planSalvage(c *tableCopy, intact map[string]bool, copied map[string]int64) error {
	source := c.next
	source.Progress = c.from.Progress
	last, _, _ := iceberg.ParseName(c.from.Metadata)
	return objectstore.Walk(d.ctx, c.store, c.from.Dir(), func(o objectstore.Object) error {
		f := file{generation: source.Generation, name: strings.TrimPrefix(o.Key, c.from.Dir())}
		f.version, _, _ = iceberg.ParseName(f.name)
		plausible := iceberg.IsDataFile(f.name) && o.Size <= fileCopies*maxFileBytes
		whole, named := intact[o.Key]
		if whole || !plausible || f.version > last || d.foreign(&source, f) {
			return nil
		}
		if named { // rename a corrupt file, so that the sweep, which compares only sizes, reports the original as missing
			f.name = d.dataFileName(f.version, rand.New(rand.NewChaCha8(sha256.Sum256([]byte(f.name)))))
		}
		if size, found := copied[f.name]; !found || size != o.Size {
			c.pending = append(c.pending, pendingFile{Object: o, name: f.name})
		}
		return nil
	})
}

// inheritCopy takes ownership of the files before they are copied, so that those of an abandoned plan are swept.
// copied has the sizes of the directory's files, by name.
func (d *directory) inheritCopy(c *tableCopy, copied map[string]int64) error {
	source := c.next
	source.Progress = c.from.Progress
	source.Version, _, _ = iceberg.ParseName(c.from.Metadata)
	hasLaterVersion := len(c.from.Later) > 0
	for name := range copied {
		version, metadata, _ := iceberg.ParseName(name)
		hasLaterVersion = hasLaterVersion || (metadata && version > source.Version)
	}
	if c.from.Store != "" && !hasLaterVersion {
		source.Version++ // a copy by hand may have brought files of a commit that the source never finished
	}
	files := make([]file, len(c.pending))
	for i, o := range c.pending {
		files[i].name = o.name
		files[i].version, _, _ = iceberg.ParseName(files[i].name)
	}
	return d.inherit(&source, files)
}

// chooseSource returns the version to restore. It prefers a version that this cluster has already written, then the seed's
// sources, and then files that an operator has copied into the table's directory.
func (d *directory) chooseSource(t *cluster.Table, corrupt restorepoint.CorruptFiles) (_ *restorepoint.TableVersion, note string, _ error) {
	own := t.Source()
	own.Signature = d.signature()
	written, err := restorepoint.TableVersions(d.ctx, d.objects, own)
	if err != nil {
		return nil, "", err
	}
	for _, v := range slices.Backward(written) {
		if v.Err == nil && !predates(v.TableSource, t.Seed.Sources[0]) {
			return v, "", nil
		}
	}
	seed := *t.Seed
	// --restore-partial also applies to copies that began before it was given.
	seed.Partial = seed.Partial || (seed.NeedsOtherStore() && d.restorePartial)
	v, note, err := restorepoint.ChooseTable(d.ctx, d.objects.Open, &seed, own, corrupt)
	if err == nil && v != nil && seed.Progress == nil && seed.NeedsOtherStore() {
		return d.preferNewerCopy(t, v, note)
	}
	if err == nil || errors.Is(err, objectstore.ErrUnavailable) {
		return v, note, err
	}
	seed.Sources, seed.MayBeEmpty = copiedSources(t), false
	if seed.Sources[len(seed.Sources)-1].Metadata == "" && !seed.Partial {
		if _, _, err := d.directory(d.ctx, t).findNewer(t); err != nil {
			return nil, "", err
		}
	}
	v, note, _ = restorepoint.ChooseTable(d.ctx, d.objects.Open, &seed, own, corrupt) // the original source's error is more useful
	if v == nil && seed.Partial && isLoss(err) {
		v = d.corruptSource(t.Seed)
	}
	if v == nil {
		return nil, "", err
	}
	return v, note, nil
}

// copiedSources returns the sources of t's seed, redirected to t's own directory, where an operator may have copied them.
// The last source still names its metadata file, since an unfinished copy also contains complete but older versions. The
// other sources are included only if they have a signer.
func copiedSources(t *cluster.Table) (sources []cluster.TableSource) {
	for i, s := range t.Seed.Sources {
		s.Store = ""
		s.ID, s.Generation = t.ID(), t.Generation
		if i == len(t.Seed.Sources)-1 || s.Signer != "" {
			sources = append(sources, s)
		}
	}
	return sources
}

// preferNewerCopy returns a later version of v's table if the cluster's own prefix has one, and otherwise v and its note.
// A restore point from below feature level 6 uses the newest version, and the source store may be a lagging replica.
func (d *directory) preferNewerCopy(t *cluster.Table, v *restorepoint.TableVersion, note string) (*restorepoint.TableVersion, string, error) {
	copies, err := restorepoint.TableVersions(d.ctx, d.objects, cluster.TableSource{ID: t.ID(), Generation: v.Generation})
	for _, other := range slices.Backward(copies) {
		newer := restorepoint.CompareVersions(other.TableSource, v.TableSource) > 0
		if newer && other.Location == v.Location && len(other.Lost) == 0 {
			other.Later = v.Later
			return other, note, nil
		}
	}
	return v, note, err
}

// predates reports whether v is no newer than source, and so is not its copy. Such versions remain from an earlier use
// of the store.
func predates(v, source cluster.TableSource) bool {
	return v.Dir() == source.Dir() && restorepoint.CompareVersions(v, source) <= 0
}

// corruptSource returns the version of a seed that has lost its metadata file or a manifest, with every file that a
// repair may need. It returns nil if the source cannot be read, or has nothing to repair.
func (d *directory) corruptSource(seed *cluster.TableSeed) *restorepoint.TableVersion {
	source := seed.Sources[len(seed.Sources)-1]
	store, err := d.objects.Open(source.Store)
	if err != nil {
		return nil
	}
	versions, err := restorepoint.TableVersions(d.ctx, store, source)
	if err != nil || len(versions) == 0 {
		return nil
	}
	v := versions[len(versions)-1]
	if v.TableSource == source && seed.Progress != nil {
		v.Rows, v.Progress = seed.Rows, *seed.Progress
	}
	for _, later := range versions[:len(versions)-1] {
		v.Later = append(v.Later, later.URL())
	}
	last, _, _ := iceberg.ParseName(v.Metadata)
	v.Files = nil
	err = objectstore.Walk(d.ctx, store, v.Dir(), func(o objectstore.Object) error {
		if version, _, _ := iceberg.ParseName(strings.TrimPrefix(o.Key, v.Dir())); version > 0 && version <= last {
			v.Files = append(v.Files, o)
		}
		return nil
	})
	if err != nil || v.Err == nil || v.Rows == 0 || len(v.Files) == 0 {
		return nil
	}
	slices.Reverse(v.Files) // an interrupted copy must not look like a whole earlier version
	return v
}

func (d *directory) copyFile(c *tableCopy, f pendingFile) error {
	key := c.next.Dir() + f.name
	if !f.verified {
		data, err := c.store.Get(d.ctx, f.Key, max(f.Size, iceberg.MaxFileSize))
		if err != nil {
			return err
		}
		return d.objects.Put(d.ctx, key, int64(len(data)), bytes.NewReader(data))
	}
	body := datafile.NewVerifiedReader(f.Size, func(p []byte, offset int64) error { return c.store.ReadAt(d.ctx, f.Key, p, offset) })
	if err := d.objects.Put(d.ctx, key, f.Size, body); err != nil {
		return fmt.Errorf("copying %s: %w", f.Key, err)
	}
	d.written.AddInt64(f.Size)
	return nil
}

// relocation implements iceberg.Files during a copy. It reads files up to version from source, and later ones from the
// table's own directory.
type relocation struct {
	*directory
	source  iceberg.Files
	version int64
}

func (f relocation) Read(name string) ([]byte, error) {
	if version, _, _ := iceberg.ParseName(name); version <= f.version {
		return f.source.Read(name)
	}
	return f.directory.Read(name)
}

// holds reports whether v is in this directory and was written by this cluster.
func (d *directory) holds(v *restorepoint.TableVersion) bool {
	return v.Store == "" && v.Location == d.location() && d.signedHere(v.Metadata)
}

// resume sets the progress of the copied table, including the positions from which it reads the restored topic.
func (r *round) resume(c *tableCopy, now kafka.Timestamp) {
	p, own := &c.next.Progress, *r.state
	*p = c.from.Progress
	inPlace := r.dir.holds(c.from)
	switch {
	case inPlace: // this cluster has written it, but not committed it
		own.Progress.Topic = cmp.Or(own.Progress.Topic, p.Topic)
		markAdopted(&c.next, &own, r.topic)
	case c.seed.Progress != nil && slices.Contains(c.seed.Sources, c.from.TableSource):
		*p = *c.seed.Progress
		markUnverifiedAsAttached(p, c.seed, r.topic)
	case c.seed.Rewind(p, now):
		markUnverifiedAsAttached(p, c.seed, r.topic)
	default:
		markUnverifiedAsAttached(p, c.seed, r.topic)
		own.Progress.Topic = p.Topic
		markAdopted(&c.next, &own, r.topic)
	}
	p.Topic = cmp.Or(r.state.Progress.Topic, p.Topic) // the table may have been attached during the copy
	switch {
	case !c.seed.NeedsOtherStore():
		p.NotRestored = nil
	case !inPlace:
		p.NotRestored = slices.Clone(c.from.Later)
		for i, url := range p.NotRestored {
			if strings.HasPrefix(url, cluster.TablesDir) { // in an operator's copy
				p.NotRestored[i] = r.objects.URL() + "/" + url
			}
		}
	}
	if c.note != "" {
		p.Gap, p.GapAt = c.note, now
	}
}

func (r *round) commitCopy(c *tableCopy) {
	next := &c.next
	r.dir.path = next.Dir()
	change := iceberg.Change{Location: r.dir.location(), Signer: r.dir.image().TableSigner(), Relocate: !r.dir.holds(c.from),
		Rand: r.newRandom(), Now: r.node.Stamp()}
	version, _, _ := iceberg.ParseName(c.from.Metadata)
	r.resume(c, kafka.Timestamp(change.Now.UnixMilli()))
	r.dir.stamp(&next.Progress, version+1, nil)
	if c.from.Err != nil { // the sweep reports what is lost, and a repair writes the new manifests
		next.Version = version
		next.Metadata = c.from.Metadata
		next.Rows = c.from.Rows
		r.committer.commit(r.state, next, r.then(r.again))
		return
	}
	change.Properties = map[string]string{restorepoint.ProgressProperty: string(must.JSON(next.Progress))}
	r.step(func() error {
		source := restorepoint.TableFiles{Ctx: r.dir.ctx, Store: c.store, Dir: c.from.Dir()}
		t, err := iceberg.Open(relocation{r.dir, source, version}, c.from.Metadata)
		if err != nil {
			return err
		}
		if c.from.ID != next.ID() { // catalogs and engines must not mistake it for the original
			t = t.WithNewUUID(change.Rand)
		}
		r.table, err = t.Commit(change)
		return err
	}, func() {
		r.install(next, func() {
			r.node.Env.Log.Info("table restored", "topic", next.Name, "source", c.from.URL())
			r.again()
		})
	})
}

// leftInDataDir handles a node that was given an object store after it had stored the table in its data directory. It
// returns a state whose seed copies the table from there, or nil if the data directory does not contain the table.
func (d *directory) leftInDataDir(t *cluster.Table) (*cluster.Table, error) {
	url := d.node.Env.DataDirURL
	if url == "" || d.inDataDir() || !d.image().AtLeast(cluster.Level6) {
		return nil, nil
	}
	store, err := d.objects.Open(url)
	if err != nil {
		return nil, err
	}
	v, err := restorepoint.ReadTable(d.ctx, store, t.Source())
	if err != nil {
		return nil, err
	}
	if metadataLost := v.Err != nil && len(v.Files) == 1; metadataLost {
		if left, err := d.onlyIn(store, t); !left {
			return nil, err
		}
	}
	moving := *t
	moving.Seed = t.AsSeed(d.image()).In(url)
	moving.Seed.Partial = true // a file that is lost there cannot come from anywhere else
	moving.Version, moving.Metadata = 0, ""
	return &moving, nil
}

// onlyIn reports whether a table without a readable metadata file has files in dataDir, and has never been in the
// object store. A finished move must not be repeated: its original may have rows that were erased since.
func (d *directory) onlyIn(dataDir objectstore.Store, t *cluster.Table) (bool, error) {
	if t.Rows == 0 || d.signedHere(t.Metadata) {
		return false, nil
	}
	copied, err := d.objects.List(d.ctx, t.Dir(), "")
	if err != nil || len(copied.Objects) > 0 {
		return false, err
	}
	left, err := dataDir.List(d.ctx, t.Dir(), "")
	return len(left.Objects) > 0, err
}

// reportRestore raises RestoreNeedsSource while some of a table's rows may exist only outside its own directory, and clears
// it otherwise. t may be nil.
func (c *coordinator) reportRestore(d *trackedTable, t *cluster.Table) {
	subject := cluster.TablesDir + d.subject
	if t != nil && len(t.Progress.NotRestored) > 0 && c.restoreFrom != "" {
		c.node.Health.Conditions.Raise(health.RestoreNeedsSource, health.Condition{Subject: subject, Advice: restorepoint.SaveLaterRows,
			Problem: fmt.Sprintf("rows of the table of %s that were not restored may be in %s", t.Name,
				restorepoint.Summary(t.Progress.NotRestored))})
		return
	}
	if t == nil || t.Seed == nil || c.objects == nil {
		c.node.Health.Conditions.Clear(health.RestoreNeedsSource, subject)
		return
	}
	var sources []string
	for _, s := range t.Seed.In(c.objects.URL()).Sources {
		sources = append(sources, s.Store+"/"+s.Dir())
	}
	c.node.Health.Conditions.Raise(health.RestoreNeedsSource, health.Condition{Subject: subject,
		Problem: fmt.Sprintf("the table of %s is still being copied from %s", t.Name, restorepoint.Summary(sources)),
	}.Advise("keep those files until this finding has gone and %s has succeeded", remedy.CreateBackup.With()))
}

// adviseRestore adds the possible remedies to the condition of a failing copy.
func (c *coordinator) adviseRestore(stalled health.Condition, t *cluster.Table) health.Condition {
	return stalled.Advise("make the table's source readable, or copy its files to %s/%s; if some files are lost, "+
		"add --restore-partial to the nodes' restore options, or restore a topic again with --partial and drop this table; "+
		"if the source is gone for good, run %s",
		c.objects.URL(), t.Dir(), remedy.DropTable.Losing("all its rows that the topic no longer has", t.Name).WithOptions("--id="+t.ID().String()))
}
