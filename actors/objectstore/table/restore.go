package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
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

var errNotCopied = errors.New("it cannot be restored")

// tableCopy is the progress of a restore. After a failure, or on another node, it is planned again from the listings.
type tableCopy struct {
	seed    *cluster.TableSeed
	from    *restorepoint.TableVersion // nil if the table is empty
	store   objectstore.Store          // of from
	note    string
	next    cluster.Table
	pending []objectstore.Object
	unnamed map[string]bool // the keys in pending that only a refill needs
}

// restore takes the place of all other steps while the table has a seed. It copies the data files, and then commits
// manifests that name the copies.
func (r *round) restore() {
	if t := r.duty.task; t.running() {
		t.fail(errors.New("the table is being restored; wait for that, or see `cluster doctor`"))
	}
	c := r.duty.copy
	r.duty.copy = nil
	r.step(func() (err error) {
		if err := r.objects.Admit(r.dir.ctx, objectstore.OpPut, r.state.Dir()); err != nil {
			return err
		}
		if c == nil || c.seed != r.state.Seed {
			c, err = r.dir.planCopy(r.state)
		}
		for end := r.now() + maxCopyTime; err == nil && len(c.pending) > 0 && r.now() < end; {
			err = r.dir.copyFile(c)
		}
		if err != nil && !errors.Is(err, objectstore.ErrUnavailable) && !errors.Is(err, objectstore.ErrFenced) {
			return fmt.Errorf("%w: %w", errNotCopied, err)
		}
		return err
	}, func() {
		switch {
		case len(c.pending) > 0:
			r.duty.copy = c
			r.again()
		case c.from == nil:
			r.committer.commit(r.state, &c.next, r.then(r.again))
		default:
			r.commitCopy(c)
		}
	})
}

func (d *directory) planCopy(t *cluster.Table) (c *tableCopy, err error) {
	c = &tableCopy{seed: t.Seed, next: *t}
	c.next.Seed = nil
	c.from, c.note, err = d.chooseSource(t)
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
	c.pending = slices.DeleteFunc(slices.Clone(c.from.Files), func(f objectstore.Object) bool {
		name := path.Base(f.Key)
		wanted := iceberg.IsDataFile(name) || c.from.Err != nil
		needed := iceberg.IsSidecar(name) || (wanted && copied[name] != f.Size)
		return !needed || slices.Contains(c.from.Lost, f.Key)
	})
	c.store, err = d.objects.Open(c.from.Store)
	if err == nil && c.from.Progress.Rewrites.Refill != nil {
		err = d.planUnnamed(c, copied)
	}
	if err != nil {
		return nil, err
	}
	return c, d.directory(d.ctx, &c.next).inheritCopy(c)
}

// planUnnamed adds the data files in which an unfinished refill looks for lost rows. copied has sizes by name.
func (d *directory) planUnnamed(c *tableCopy, copied map[string]int64) error {
	source, named := c.next, map[string]bool{}
	source.Progress = c.from.Progress
	for _, f := range c.from.Files {
		named[f.Key] = true
	}
	c.unnamed = map[string]bool{}
	return objectstore.Walk(d.ctx, c.store, c.from.Dir(), func(o objectstore.Object) error {
		f := file{generation: source.Generation, name: strings.TrimPrefix(o.Key, c.from.Dir())}
		f.version, _, _ = iceberg.ParseName(f.name)
		plausible := iceberg.IsDataFile(f.name) && o.Size <= fileCopies*maxFileBytes
		wanted := plausible && f.version <= source.Progress.Rewrites.Refill.Version && !d.foreign(&source, f)
		if wanted && !named[o.Key] && copied[f.name] != o.Size {
			c.pending = append(c.pending, o)
			c.unnamed[o.Key] = true
		}
		return nil
	})
}

// inheritCopy takes ownership of the files before they are copied, so that those of an abandoned plan are swept.
func (d *directory) inheritCopy(c *tableCopy) error {
	source := c.next
	source.Progress = c.from.Progress
	source.Version, _, _ = iceberg.ParseName(c.from.Metadata)
	if c.from.Store != "" && len(c.from.Later) == 0 {
		source.Version++ // a copy by hand may have brought files of a commit that the source never finished
	}
	files := make([]file, len(c.pending))
	for i, o := range c.pending {
		files[i].name = path.Base(o.Key)
		files[i].version, _, _ = iceberg.ParseName(files[i].name)
	}
	return d.inherit(&source, files)
}

// chooseSource prefers what this cluster has already written, then the seed's sources, and then an operator's copy.
func (d *directory) chooseSource(t *cluster.Table) (_ *restorepoint.TableVersion, note string, _ error) {
	own := t.Source()
	own.Signature = iceberg.Signature(d.location())
	written, err := restorepoint.TableVersions(d.ctx, d.objects, own)
	if err != nil {
		return nil, "", err
	}
	for _, v := range slices.Backward(written) {
		if v.Err == nil {
			return v, "", nil
		}
	}
	seed := *t.Seed
	seed.Partial = d.partial(t.Seed)
	v, note, err := restorepoint.ChooseTable(d.ctx, d.objects.Open, &seed, own)
	if err == nil || errors.Is(err, objectstore.ErrUnavailable) {
		return v, note, err
	}
	// A copy that is still under way has whole versions too, but older ones than the point's.
	own.Signature, own.Metadata = "", t.Seed.Sources[len(t.Seed.Sources)-1].Metadata
	seed.Sources, seed.MayBeEmpty = []cluster.TableSource{own}, false
	if own.Metadata == "" && !seed.Partial {
		if _, _, err := d.directory(d.ctx, t).findNewer(t); err != nil {
			return nil, "", err
		}
	}
	v, note, _ = restorepoint.ChooseTable(d.ctx, d.objects.Open, &seed, own) // the source's error says more
	if v == nil && seed.Partial && isLoss(err) {
		v = d.corruptSource(t.Seed)
	}
	if v == nil {
		return nil, "", err
	}
	return v, note, nil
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

// partial reports whether to skip lost files. The option can be added to a restored cluster that is already in use.
func (d *directory) partial(seed *cluster.TableSeed) bool {
	return seed.Partial || (seed.NeedsOtherStore() && d.restorePartial)
}

// copyFile copies the next file. The sweep reports those that a partial restore has skipped.
func (d *directory) copyFile(c *tableCopy) error {
	f := c.pending[0]
	c.pending = c.pending[1:]
	key := c.next.Dir() + path.Base(f.Key)
	if !iceberg.IsDataFile(path.Base(key)) || c.unnamed[f.Key] { // a refill salvages corrupt files too
		data, err := c.store.Get(d.ctx, f.Key, max(f.Size, iceberg.MaxFileSize))
		if err != nil {
			return err
		}
		return d.objects.Put(d.ctx, key, int64(len(data)), bytes.NewReader(data))
	}
	body := datafile.NewVerifiedReader(f.Size, func(p []byte, offset int64) error { return c.store.ReadAt(d.ctx, f.Key, p, offset) })
	switch err := d.objects.Put(d.ctx, key, f.Size, body); {
	case err == nil:
		d.written.AddInt64(f.Size)
	case !d.partial(c.seed), !isLoss(err):
		return fmt.Errorf("copying %s: %w", f.Key, err)
	}
	return nil
}

// relocation reads the files up to a version from another directory.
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

// resume decides where the copy continues in the restored topic.
func (r *round) resume(c *tableCopy, now kafka.Timestamp) {
	p, own := &c.next.Progress, *r.state
	*p = c.from.Progress
	switch {
	case c.from.Location == r.dir.location(): // this cluster has written it, but not committed it
		own.Progress.Topic = cmp.Or(own.Progress.Topic, p.Topic)
		markAdopted(&c.next, &own, r.topic)
	case c.seed.Progress != nil && slices.Contains(c.seed.Sources, c.from.TableSource):
		*p = *c.seed.Progress
		markUnchecked(p, c.seed, r.topic)
	case c.seed.Rewind(p, now):
		markUnchecked(p, c.seed, r.topic)
	default:
		markUnchecked(p, c.seed, r.topic)
		own.Progress.Topic = p.Topic
		markAdopted(&c.next, &own, r.topic)
	}
	p.Topic = cmp.Or(r.state.Progress.Topic, p.Topic) // the table may have been attached during the copy
	switch {
	case !c.seed.NeedsOtherStore():
		p.NotRestored = nil
	case c.from.Location != r.dir.location():
		p.NotRestored = c.from.Later
	}
	if c.note != "" {
		p.Gap, p.GapAt = c.note, now
	}
}

func (r *round) commitCopy(c *tableCopy) {
	next := &c.next
	r.dir.path = next.Dir()
	change := iceberg.Change{Location: r.dir.location(), Rand: r.newRandom(), Now: r.node.Stamp()}
	version, _, _ := iceberg.ParseName(c.from.Metadata)
	r.resume(c, kafka.Timestamp(change.Now.UnixMilli()))
	r.dir.stamp(&next.Progress, version+1, nil)
	if c.from.Err != nil { // the sweep reports what is lost, and a repair writes the new manifests
		next.Version, next.Metadata, next.Rows = version, c.from.Metadata, c.from.Rows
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
		if c.from.ID != next.ID() { // catalogs and engines must not take it for the original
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

// leftInDataDir returns the state with which a table moves from the data directory to the object store that its node
// has been given. It is nil unless the data directory has the table.
func (d *directory) leftInDataDir(t *cluster.Table) *cluster.Table {
	url := d.node.Env.DataDirURL
	if url == "" || d.inDataDir() || !d.image().AtLeast(cluster.Level6) {
		return nil
	}
	store, err := d.objects.Open(url)
	if err == nil {
		_, err = store.Stat(d.ctx, t.Dir()+t.Metadata)
	}
	if err != nil {
		return nil
	}
	moving := *t
	moving.Seed = t.AsSeed(d.image().Fence().Era()).In(url)
	moving.Seed.Partial = true // a file that is lost there cannot come from anywhere else
	moving.Version, moving.Metadata = 0, ""
	return &moving
}

// reportRestore keeps the condition of a table whose rows are not all in its own directory. t may be nil.
func (c *coordinator) reportRestore(d *duty, t *cluster.Table) {
	subject := cluster.TablesDir + d.subject
	if t != nil && len(t.Progress.NotRestored) > 0 && c.restoreFrom != "" {
		c.node.Health.Conditions.Raise(health.RestoreNeedsSource, health.Condition{Subject: subject, Advice: restorepoint.SaveLaterRows,
			Problem: fmt.Sprintf("the rows that the table of %s got after the restore point are only in %s", t.Name,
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

// adviseRestore adds the ways out to the condition of a copy that fails.
func (c *coordinator) adviseRestore(stalled health.Condition, t *cluster.Table) health.Condition {
	return stalled.Advise("make the table's source readable, or copy its files to %s/%s; if some files are lost, "+
		"add --restore-partial to the nodes' restore options, or restore a topic again with --partial; "+
		"if the source is gone for good, run %s",
		c.objects.URL(), t.Dir(), remedy.DropTable.Losing("all its rows that the topic no longer has", t.Name).WithOptions("--id="+t.ID().String()))
}
