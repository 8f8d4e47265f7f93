package datafile

import (
	"fmt"
	"hash/crc32"
)

// Digest returns a checksum of all values of a row, which is never 0. A copy of the row has the same digest under the
// same schema. The first call in a row group reads all its columns; an error then ends the scan.
func (r *Row) Digest() uint32 {
	d := r.digests
	if d.sums == nil && d.err == nil {
		d.sums, d.err = d.read()
	}
	if d.err != nil {
		return 1
	}
	return max(d.sums[r.index], 1)
}

// groupDigests caches the row digests of a row group, which are computed on first use.
type groupDigests struct {
	read func() ([]uint32, error)
	sums []uint32
	err  error
}

// readDigests computes the digest of each row in g. It skips nulls, so columns that a merge has added make no difference.
func (m *merger) readDigests(src Source, g inputGroup) (sums []uint32, err error) {
	var p page
	for _, c := range m.file.columns {
		leaf, stored := g.leaves[c]
		if !stored {
			continue
		}
		place := g.Columns[leaf.index].Chunk
		chunk, err := src.read(place.Offset, place.Size)
		if err != nil {
			return nil, err
		}
		name := []byte(c.node.Name)
		rows := 0
		for len(chunk) > 0 {
			if chunk, err = m.codec.decode(&p, chunk, c, leaf.physical); err != nil {
				return nil, fmt.Errorf("%w: column %s: %w", ErrCorrupt, c.node.Name, err)
			}
			values := p.values
			if leaf.physical != c.physical {
				values = c.appendWidened(nil, values, leaf.physical)
			}
			for i, def := range p.defs {
				if i == 0 || len(p.reps) == 0 || p.reps[i] == 0 {
					rows++
				}
				if rows > len(sums) {
					sums = append(sums, 0)
				}
				if def == c.maxDef {
					var value []byte
					value, values = c.cut(values)
					sum := crc32.Update(sums[rows-1], crc32.IEEETable, name)
					sums[rows-1] = crc32.Update(sum, crc32.IEEETable, value)
				}
			}
			if err := m.work(p.size() + pageCost); err != nil {
				return nil, err
			}
		}
		if int64(rows) != g.NumRows {
			return nil, fmt.Errorf("%w: column %s has %d rows instead of %d", ErrCorrupt, c.node.Name, rows, g.NumRows)
		}
	}
	return sums, nil
}
