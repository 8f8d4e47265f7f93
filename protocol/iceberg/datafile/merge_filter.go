package datafile

import (
	"errors"
	"fmt"

	"chronik/protocol/iceberg"
)

// Filter is Merge for one file, with only the rows that keep accepts. It calls keep once for each row, in order.
func Filter(s iceberg.Schema, data []byte, keep func(*Row) bool, pause func(bytes int) error) (File, error) {
	if err := Verify(data); err != nil {
		return File{}, err
	}
	return filterFile(s, data, true, keep, pause)
}

// Salvage is like Filter, but also accepts a corrupt file whose footer is readable. It omits the row groups that contain
// a corrupt page.
func Salvage(s iceberg.Schema, data []byte, keep func(*Row) bool, pause func(bytes int) error) (File, error) {
	return filterFile(s, data, Verify(data) == nil, keep, pause)
}

func filterFile(s iceberg.Schema, data []byte, intact bool, keep func(*Row) bool, pause func(bytes int) error) (File, error) {
	m := merger{file: newBuilder(s), codec: getCodec(), pause: pause}
	defer m.codec.release()
	src := inMemory(data)
	groups, err := src.open(m.file.layout)
	if err != nil {
		return File{}, err
	}
	for _, g := range groups {
		g.data = data
		if !intact {
			if err := m.probe(g); errors.Is(err, ErrCorrupt) {
				continue
			} else if err != nil {
				return File{}, err
			}
		}
		err := m.scan(src, g, Columns{Positions.first, Keys.last}, func(r *Row) { g.keep = append(g.keep, keep(r)) })
		if err == nil && g.kept() > 0 {
			err = m.join([]inputGroup{g})
		}
		if err != nil {
			return File{}, err
		}
	}
	return m.file.finish(), nil
}

// Verify compares a whole file with its checksum.
func Verify(data []byte) error {
	if _, err := verifiedFooter(data); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return nil
}

// probe decodes all pages of a row group, and copies no row.
func (m *merger) probe(g inputGroup) error {
	g.keep = []bool{}
	return m.join([]inputGroup{g})
}

// kept returns the number of rows that go into the result.
func (g inputGroup) kept() (rows int64) {
	if g.keep == nil {
		return g.NumRows
	}
	for _, keep := range g.keep {
		if keep {
			rows++
		}
	}
	return rows
}

// filter removes the entries of rows that keep does not mark. first is the number of the page's first row.
func (p *page) filter(keep []bool, first int64, maxDef uint8, stored physical) {
	all := *p
	p.reset() // the kept entries move forward within the same buffers
	row := first - 1
	for i, def := range all.defs {
		if i == 0 || len(all.reps) == 0 || all.reps[i] == 0 {
			row++
		}
		values := all.values
		if def == maxDef {
			_, all.values = stored.cut(values)
		}
		if row >= int64(len(keep)) || !keep[row] {
			continue
		}
		if len(all.reps) > 0 {
			p.reps = append(p.reps, all.reps[i])
		}
		p.defs = append(p.defs, def)
		p.values = append(p.values, values[:len(values)-len(all.values)]...)
	}
}
