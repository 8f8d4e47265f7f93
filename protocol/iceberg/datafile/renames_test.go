package datafile

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/schema"
)

// A schema that asked for columns again and again would stall its table.
func TestShuffledNamesSettle(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(400) {
		r, x := rand.New(rand.NewPCG(seed, 0)), newTable(t)
		var outlines []*Outline
		for _, id := range r.Perm(10) {
			var avro, proto []string
			numbers := r.Perm(4)
			for i, name := range r.Perm(4)[:1+r.IntN(3)] {
				aliases := []string{"", fmt.Sprintf(`"f%d"`, numbers[i])}[r.IntN(2)]
				avro = append(avro, fmt.Sprintf(`f%d:"int","aliases":[%s]`, name, aliases))
				proto = append(proto, fmt.Sprintf("int32 f%d = %d;", name, 1+numbers[i]))
			}
			if name := fmt.Sprint("M", r.IntN(2)); seed%2 == 0 {
				x.register(schema.Avro, recordOf(name, avro...))
			} else {
				x.register(schema.Protobuf, "message "+name+" {"+strings.Join(proto, "")+"}")
			}
			o, err := x.registry[len(x.registry)-1].Outline(nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			x.columns, _ = Grow(x.columns, &Outline{o, int32(1 + id)})
			if _, again := Grow(x.columns, &Outline{o, int32(1 + id)}); again {
				t.Fatalf("seed %d: %v %v asks again of %s", seed, avro, proto, columnsOf(x.columns.Fields[baseFields:]))
			}
			outlines = append(outlines, &Outline{o, int32(1 + id)})
		}
		for round, grown := 0, true; grown; round++ { // producers of all versions take turns
			if round > 2*len(outlines) {
				t.Fatalf("seed %d: the columns keep changing: %s", seed, columnsOf(x.columns.Fields[baseFields:]))
			}
			before := x.columns.ID
			for _, o := range outlines {
				x.columns, _ = Grow(x.columns, o)
			}
			grown = x.columns.ID != before
		}
	}
}

func TestAvroNameUsedAgain(t *testing.T) {
	type version struct{ fields, value, want string }
	original := version{`a:"int"`, `{"a":1}`, "a=[1]"}
	renamed := version{`b:"int","aliases":["a"]`, `{"b":2}`, "a=[2]"}
	reused := version{`b:"int" a:"int"`, `{"b":3,"a":4}`, "a=[3] a_2=[4]"}
	renamedAgain := version{`c:"int","aliases":["b"] a:"int"`, `{"c":5,"a":6}`, "a=[5] a_2=[6]"}
	lateRenamed, lateReused := version{renamed.fields, renamed.value, "b=[2]"}, version{reused.fields, reused.value, "a=[4] b=[3]"}
	for name, versions := range map[string][]version{
		"beside an older producer":    {original, renamed, reused, renamed, reused, renamed, reused},
		"table made after the rename": {lateRenamed, lateReused, lateRenamed, lateReused},
		"renamed again":               {original, renamed, reused, renamedAgain, reused, renamedAgain, renamed},
		"renamed again at the reuse":  {original, renamed, renamedAgain, reused, renamedAgain, renamed},
		"twice": {original, renamed, reused, {`b:"int" c:"int","aliases":["a"]`, `{"b":5,"c":6}`, "a=[5] a_2=[6]"},
			{`b:"int" c:"int" a:"int"`, `{"b":7,"c":8,"a":9}`, "a=[7] a_2=[8] a_3=[9]"}, renamed},
	} {
		t.Run(name, func(t *testing.T) {
			x := newTable(t)
			for _, v := range versions {
				x.register(schema.Avro, recordOf("R", strings.Fields(v.fields)...))
				x.expect(x.encode(v.value), v.want+" type=[R]")
			}
		})
	}
}
