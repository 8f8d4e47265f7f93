package schema

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "record Apache Avro's answers")

var errNoSubject = errors.New("no such subject")

// subjects resolves references by subject.
type subjects map[string]Definition

func (s subjects) resolve(r Reference) (Definition, error) {
	d, ok := s[r.Subject]
	if !ok {
		return d, errNoSubject
	}
	return d, nil
}

// define returns a definition whose references are named like their subjects.
func define(typ Type, text string, references ...string) Definition {
	d := Definition{Type: typ, Text: text}
	for _, name := range references {
		d.References = append(d.References, Reference{name, name, 1})
	}
	return d
}

func (s subjects) parse(t testing.TB, d Definition) *Schema {
	t.Helper()
	parsed, err := Parse(d, s.resolve)
	if err != nil {
		t.Fatalf("%.300s: %v", d.Text, err)
	}
	return parsed
}

func mustParse(t testing.TB, typ Type, text string) *Schema {
	t.Helper()
	return subjects{}.parse(t, define(typ, text))
}

func mustEncode(t testing.TB, s *Schema, json string) []byte {
	t.Helper()
	payload, err := s.Encode(nil, []byte(json))
	if err != nil {
		t.Fatalf("%.300s: %v", json, err)
	}
	return payload
}

func readFile(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// wantError checks that err contains want, or is nil if want is empty.
func wantError(t *testing.T, input string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Errorf("%.200q: got error %v, want %q", input, err, want)
	}
}

func record(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
func proto3(fields string) string { return `syntax = "proto3"; message M {` + fields + `}` }
func proto2(fields string) string { return `syntax = "proto2"; message M {` + fields + `}` }

// chain joins n copies of text, in which @ is the copy's number from 1, and ^ the next number.
func chain(n int, text, separator string) string {
	var parts []string
	for i := 1; i <= n; i++ {
		parts = append(parts, strings.ReplaceAll(strings.ReplaceAll(text, "@", fmt.Sprint(i)), "^", fmt.Sprint(i+1)))
	}
	return strings.Join(parts, separator)
}

// dice makes the choices of a generator. With noise, it generates something similar to what it would without.
type dice struct{ base, noise *rand.Rand }

func newDice(seed int, noisy bool) dice {
	d := dice{base: rand.New(rand.NewPCG(uint64(seed), 1))}
	if noisy {
		d.noise = rand.New(rand.NewPCG(uint64(seed), 2))
	}
	return d
}

// fork keeps a changed choice within one part from shifting those of the later parts.
func (d dice) fork() dice { return dice{rand.New(rand.NewPCG(d.base.Uint64(), 1)), d.noise} }

func (d dice) roll(n int) int {
	i := d.base.IntN(n)
	if d.noise != nil && d.noise.IntN(8) == 0 {
		return d.noise.IntN(n)
	}
	return i
}

func (d dice) pick(choices ...string) string { return choices[d.roll(len(choices))] }
