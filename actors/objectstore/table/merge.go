package table

import (
	"cmp"
	"fmt"

	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
)

// merge replaces small files by one. A failure does not keep new records out of the table.
func (r *round) merge(plan *iceberg.Merge) {
	var merged []iceberg.DataFile
	r.inJob(func() (err error) {
		inputs := make([][]byte, len(plan.Files))
		for i, f := range plan.Files {
			if inputs[i], err = r.dir.load(dataFile{name: f.Name, size: f.Size}); err != nil {
				return err
			}
		}
		file, err := datafile.Merge(r.table.Schema(), inputs, r.dir.pace)
		if err != nil {
			return fmt.Errorf("merging from %s: %w", plan.Files[0].Name, err)
		}
		return r.store(file, &merged)
	}, func(err error) {
		r.slots.release()
		r.merged++
		if len(merged) == 0 {
			r.merged, r.problem = maxMerges, cmp.Or(r.problem, err)
			r.then(r.maintain)(nil)
			return
		}
		r.commit(iceberg.Change{Merged: &iceberg.Merged{Plan: plan, Into: merged[0]}}, r.state.Progress, func() {
			r.merges.Inc()
			r.maintain()
		})
	})
}
