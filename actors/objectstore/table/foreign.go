package table

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

// A restored cluster has the table ids of its source, so an operator can copy another table, or another history of this
// one, into a directory that is in use. Such foreign files are neither adopted nor deleted (owned.go).

var errForeign = errors.New("the table's directory has files that are not known to belong to this cluster")

// signature returns the digits that mark a file name as written by this cluster for this prefix.
func (d *directory) signature() string {
	return iceberg.Signature(d.location(), d.image().TableSigner())
}

func (d *directory) signedHere(name string) bool { return iceberg.HasSignature(name, d.signature()) }

// dataFileName returns a new name for a data file of a version.
func (d *directory) dataFileName(version int64, r *rand.Rand) string {
	return iceberg.Sign(iceberg.DataFileName(version, r), d.signature())
}

// stamp records the fence era, writer, appended rows and signature in the progress of a version that is about to be
// written. It does nothing below feature level 6, and only a restored cluster records a signature.
func (d *directory) stamp(p *cluster.TableProgress, version int64, appended []iceberg.DataFile) {
	im := d.image()
	if !im.AtLeast(cluster.Level6) {
		return
	}
	p.Era = im.Fence().Era()
	p.Writer = d.started.UnixMicro()
	for _, f := range appended {
		p.Appended += f.Rows
	}
	if im.Origin == nil { // an adopted version may have brought another cluster's signature
		p.Signature, p.SignedFrom = "", 0
		return
	}
	if signature := d.signature(); p.Signature != signature {
		p.Signature, p.SignedFrom = signature, version
	}
}

// wroteHere reports whether a file's name shows that this cluster has written it.
func (d *directory) wroteHere(t *cluster.Table, f file) bool {
	return iceberg.HasSignature(f.name, t.Progress.Signature) || d.signedHere(f.name)
}

// foreign reports whether a file's name shows that it belongs to another history of the table.
func (d *directory) foreign(t *cluster.Table, f file) bool {
	signed := f.generation > t.Generation || (f.generation == t.Generation && f.version >= t.Progress.SignedFrom)
	return t.Progress.Signature != "" && f.version > 0 && signed && !d.wroteHere(t, f)
}

// checkAdoption refuses a version that would replace a table's rows by those of another cluster.
func (d *directory) checkAdoption(t *cluster.Table, opened *iceberg.Table) error {
	if t.Rows == 0 || d.image().Origin == nil {
		return nil
	}
	if d.hasOwnLocation(opened) {
		return d.checkDescent(t, opened)
	}
	own, err := iceberg.Open(d.directory(d.ctx, t), t.Metadata)
	if err == nil && path.Dir(opened.Location()) != path.Dir(own.Location()) { // the prefix may have moved
		return errForeign
	}
	return err
}

// checkDescent refuses a version that the original cluster has written for the prefix into which t was restored.
func (d *directory) checkDescent(t *cluster.Table, opened *iceberg.Table) error {
	if !d.signedHere(t.Metadata) {
		return nil
	}
	if descends, err := d.namesSignedFile(opened); descends || err != nil {
		return err
	}
	return fmt.Errorf("%w: all files with a higher version than %s", errForeign, t.Metadata)
}

// namesSignedFile reports whether t names a file that this cluster has signed, and so descends from one of its versions.
// Release 0.4.0 signs nothing, so only this check tells the versions of such a node in this cluster from the original's.
func (d *directory) namesSignedFile(t *iceberg.Table) (found bool, _ error) {
	err := t.Names(func(name string) { found = found || d.signedHere(name) })
	if found || restorepoint.Damaged(err) {
		return found, nil
	}
	return false, err
}

// adviseForeign adds advice on how to keep either this cluster's table or the foreign one.
func (c *coordinator) adviseForeign(condition health.Condition, t *cluster.Table) health.Condition {
	next := cluster.TableSource{ID: t.ID(), Generation: t.Generation + 1}
	return condition.Advise("to keep this cluster's table, move those files elsewhere or delete them; to replace it, "+
		"copy the other table's files to %s/%s, and then run %s", c.objects.URL(), next.Dir(),
		remedy.DropTable.Losing("the rows that neither the other table nor the topic has", t.Name).WithOptions("--id="+t.ID().String()))
}
