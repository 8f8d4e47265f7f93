package datafile

import (
	"slices"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"chronik/protocol/iceberg"
)

// node is a field of the schema, with its place in Parquet's model of nesting.
type node struct {
	iceberg.Field
	parent   *node
	children []*node
	columns  []*column // the leaves at and below the node
	def      uint8     // the definition level of a value that is not null
	rep      uint8     // the number of lists and maps at and above the node
	repeated bool      // a list or a map
	visit    uint64    // the frame.visit of the last struct value that contained this field
}

// layout is the Parquet form of a table's schema: a tree of fields, its leaf columns, and the footer's schema elements.
type layout struct {
	root     *node
	columns  []*column
	elements []format.SchemaElement
}

func newLayout(s iceberg.Schema) *layout {
	l := &layout{root: &node{}, columns: make([]*column, 0, countLeaves(s.Fields))}
	l.elements = append(l.elements, format.SchemaElement{Name: "table", NumChildren: thrift.New(int32(len(s.Fields)))})
	for _, f := range s.Fields {
		l.add(l.root, f, nil, 0, format.Optional)
	}
	l.root.columns = l.columns
	return l
}

func (l *layout) add(parent *node, f iceberg.Field, path []string, def uint8, repetition format.FieldRepetitionType) {
	if repetition == format.Optional {
		def++
	}
	n := &node{Field: f, parent: parent, def: def, rep: parent.rep}
	parent.children = append(parent.children, n)
	path = append(slices.Clip(path), f.Name)
	e := element(f.Type)
	e.Name, e.FieldID = f.Name, int32(f.ID)
	e.RepetitionType.Set(repetition)
	l.elements = append(l.elements, e)

	first := len(l.columns)
	switch f.Type.Kind {
	case iceberg.Struct:
	case iceberg.List, iceberg.Map:
		name := "list"
		if f.Type.Kind == iceberg.Map {
			name = "key_value"
		}
		l.elements = append(l.elements, format.SchemaElement{Name: name, RepetitionType: thrift.New(format.Repeated),
			NumChildren: thrift.New(int32(len(f.Type.Fields)))})
		path = append(path, name)
		def++
		n.rep++
		n.repeated = true
	default:
		l.columns = append(l.columns, newColumn(n, path, e))
	}
	for i, child := range f.Type.Fields {
		repetition := format.Optional
		if f.Type.Kind == iceberg.Map && i == 0 {
			repetition = format.Required
		}
		l.add(n, child, path, def, repetition)
	}
	n.columns = l.columns[first:]
}

// element returns the Parquet type that Iceberg's specification prescribes.
func element(t iceberg.Type) (e format.SchemaElement) {
	annotate := func(logical format.LogicalTypeValue, converted deprecated.ConvertedType) {
		e.LogicalType.Value = logical
		e.ConvertedType.Set(converted)
	}
	switch t.Kind {
	case iceberg.Boolean:
		e.Type.Set(format.Boolean)
	case iceberg.Int:
		e.Type.Set(format.Int32)
	case iceberg.Long:
		e.Type.Set(format.Int64)
	case iceberg.Float:
		e.Type.Set(format.Float)
	case iceberg.Double:
		e.Type.Set(format.Double)
	case iceberg.Binary:
		e.Type.Set(format.ByteArray)
	case iceberg.String:
		e.Type.Set(format.ByteArray)
		annotate(&format.StringType{}, deprecated.UTF8)
	case iceberg.Date:
		e.Type.Set(format.Int32)
		annotate(&format.DateType{}, deprecated.Date)
	case iceberg.Timestamp, iceberg.TimestampTZ:
		e.Type.Set(format.Int64)
		micros := format.TimeUnit{Value: &format.MicroSeconds{}}
		annotate(&format.TimestampType{IsAdjustedToUTC: t.Kind == iceberg.TimestampTZ, Unit: micros}, deprecated.TimestampMicros)
	case iceberg.Decimal:
		switch {
		case t.Precision <= 9:
			e.Type.Set(format.Int32)
		case t.Precision <= 18:
			e.Type.Set(format.Int64)
		default:
			e.Type.Set(format.FixedLenByteArray)
			e.TypeLength.Set(int32(powersOfTen[t.Precision].bitLen()/8 + 1))
		}
		e.Precision.Set(int32(t.Precision))
		e.Scale.Set(int32(t.Scale))
		annotate(&format.DecimalType{Precision: e.Precision.V, Scale: e.Scale.V}, deprecated.Decimal)
	case iceberg.Struct:
		e.NumChildren.Set(int32(len(t.Fields)))
	case iceberg.List:
		e.NumChildren.Set(1)
		annotate(&format.ListType{}, deprecated.List)
	case iceberg.Map:
		e.NumChildren.Set(1)
		annotate(&format.MapType{}, deprecated.Map)
	default:
		panic("BUG: no Parquet type for " + string(t.Kind))
	}
	return e
}
