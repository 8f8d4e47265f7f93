package console

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
)

// sortField returns the JSON name of the field that the request sorts by, if any.
func (c *call) sortField() string {
	if !slices.Contains(c.route.params, "sort") {
		return ""
	}
	return strings.TrimPrefix(c.query("sort"), "-")
}

// sortRows applies the parameter sort. Unknown figures come last in both directions.
func sortRows[T any](c *call, rows []T) error {
	name := c.sortField()
	if name == "" {
		return nil
	}
	fields := sortableFields(reflect.TypeFor[T]())
	index, ok := fields[name]
	if !ok {
		return invalid("cannot sort by %q; use one of %s, with - in front to descend", name,
			strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
	}
	direction := 1
	if c.query("sort") != name {
		direction = -1
	}
	slices.SortStableFunc(rows, func(x, y T) int {
		a, b := keyOf(reflect.ValueOf(x).FieldByIndex(index)), keyOf(reflect.ValueOf(y).FieldByIndex(index))
		if a.number < 0 || b.number < 0 {
			return cmp.Compare(b.number, a.number)
		}
		return direction * cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.text, b.text))
	})
	return nil
}

func sortableFields(t reflect.Type) map[string][]int {
	fields := map[string][]int{}
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch zero := reflect.Zero(f.Type); {
		case f.Anonymous && name == "":
			for inner, index := range sortableFields(f.Type) {
				fields[inner] = slices.Concat(f.Index, index)
			}
		case name == "" || name == "-":
		case zero.CanInt(), zero.CanUint(), zero.CanFloat(), zero.Kind() == reflect.String, f.Type == reflect.TypeFor[time.Time]():
			fields[name] = f.Index
		}
	}
	return fields
}

type sortKey struct {
	number float64
	text   string
}

func keyOf(v reflect.Value) sortKey {
	switch x := v.Interface().(type) {
	case time.Time:
		return sortKey{number: float64(x.UnixMicro())}
	case fmt.Stringer:
		return sortKey{text: x.String()}
	}
	if v.Kind() == reflect.String {
		return sortKey{text: strings.ToLower(v.String())}
	}
	return sortKey{number: v.Convert(reflect.TypeFor[float64]()).Float()}
}
