package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"chronik/protocol/iceberg"
)

// maxExpansion is the most bytes by which a row may exceed its record. A few bytes can expand to millions of nulls.
const maxExpansion = 16 << 20

var errExpansion = errors.New("the value is too large when it is split into columns")

// shredder is the schema.Visitor that splits a value among the typed columns, with Parquet's repetition and definition
// levels. It relies on the Visitor's contract. After an error it ignores all calls.
type shredder struct {
	root   node // a struct of the fields after the base columns
	stack  []frame
	visits uint64
	room   int // the bytes that the row may still take
	err    error
	unfit  error // describes the row's first value that did not fit its column and became null
}

// frame is an open struct, list or map.
type frame struct {
	node  *node
	part  int    // the child that takes the next value
	rep   uint8  // the repetition level of the next value
	empty bool   // no value has come yet
	visit uint64 // copied to node.visit of each field seen, so that End finds the absent ones
}

// start begins a row.
func (s *shredder) start(recordSize int) {
	s.err, s.unfit = nil, nil
	s.room = recordSize + maxExpansion
}

// startPass begins a walk for a top-level column, or for allColumns.
func (s *shredder) startPass(column int) {
	s.stack = s.stack[:0]
	if column != allColumns {
		s.push(&s.root, 0)
		s.Field(column)
	}
}

// finish ends a pass. It rolls back the row's typed columns if the walk or the shredder has failed.
func (s *shredder) finish(walkErr error) error {
	s.err = cmp.Or(walkErr, s.err)
	if s.err != nil {
		for _, c := range s.root.columns {
			c.rollBack()
		}
	}
	return s.err
}

func (s *shredder) push(n *node, rep uint8) {
	s.visits++
	s.stack = append(s.stack, frame{node: n, rep: rep, empty: true, visit: s.visits})
}

// next returns the node and repetition level of the next value, or a nil node after an error. It charges size bytes to the row.
func (s *shredder) next(size int) (n *node, rep uint8) {
	if !s.take(size) {
		return nil, 0
	}
	f := &s.stack[len(s.stack)-1]
	n, rep = f.node.children[f.part], f.rep
	n.visit = f.visit
	f.empty = false
	if f.node.repeated {
		f.part++
		if f.part == len(f.node.children) {
			f.part, f.rep = 0, f.node.rep
		}
	}
	return n, rep
}

func (s *shredder) take(size int) bool {
	s.room -= size
	if s.room < 0 && s.err == nil {
		s.err = errExpansion
	}
	return s.err == nil
}

// absent gives all leaves of a node an entry without a value.
func (s *shredder) absent(n *node, rep, def uint8) {
	s.take(2 * len(n.columns))
	for _, c := range n.columns {
		c.level(rep, def)
	}
}

func (s *shredder) Fail(reason string) {
	if s.err != nil || s.unfit != nil {
		return
	}
	f := s.stack[len(s.stack)-1]
	n := f.node.children[f.part]
	path := n.Name
	for n = n.parent; n.parent != nil; n = n.parent {
		path = n.Name + "." + path
	}
	s.unfit = fmt.Errorf("column %s: %s", path, reason)
}

func (s *shredder) Null() {
	if len(s.stack) == 0 {
		return
	}
	if n, rep := s.next(0); n != nil {
		s.absent(n, rep, n.def-1)
	}
}

func (s *shredder) Bool(v bool) {
	if v {
		s.Int(1)
	} else {
		s.Int(0)
	}
}

func (s *shredder) Int(v int64) {
	n, rep := s.next(10)
	if n == nil {
		return
	}
	c := n.columns[0]
	if c.width == 4 && int64(int32(v)) != v {
		s.err = fmt.Errorf("column %s: %d is out of range", n.Name, v)
	}
	c.addInteger(rep, fromInt64(v))
}

func (s *shredder) Float(v float64) {
	if n, rep := s.next(10); n != nil {
		n.columns[0].addFloat(rep, v)
	}
}

func (s *shredder) Bytes(v []byte) {
	n, rep := s.next(6 + len(v))
	if n == nil {
		return
	}
	c := n.columns[0]
	if c.width == 0 {
		if n.Type.Kind == iceberg.String && !utf8.Valid(v) {
			s.err = fmt.Errorf("column %s: the string is not UTF-8", n.Name)
		}
		c.addBytes(rep, v)
		return
	}
	unscaled, ok := fromBigEndian(v)
	if !ok || !unscaled.fits(n.Type.Precision) {
		s.err = fmt.Errorf("column %s: the decimal has more than %d digits", n.Name, n.Type.Precision)
	}
	s.take(c.width)
	c.addInteger(rep, unscaled)
}

func (s *shredder) Begin() {
	if len(s.stack) == 0 {
		s.push(&s.root, 0)
	} else if n, rep := s.next(0); n != nil {
		s.push(n, rep)
	}
}

func (s *shredder) Field(index int) {
	if s.err == nil {
		s.stack[len(s.stack)-1].part = index
	}
}

func (s *shredder) End() {
	if s.err != nil {
		return
	}
	f := &s.stack[len(s.stack)-1]
	s.stack = s.stack[:len(s.stack)-1]
	if f.node == &s.root {
		return // another pass may fill the other columns, and Writer.endRow makes the rest null
	}
	if f.empty {
		s.absent(f.node, f.rep, f.node.def)
	} else if !f.node.repeated {
		for _, field := range f.node.children {
			if field.visit != f.visit {
				s.absent(field, f.rep, f.node.def)
			}
		}
	}
}
