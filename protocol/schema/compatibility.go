package schema

import (
	"cmp"
	"strings"

	"chronik/protocol/schema/internal/avro"
	"chronik/protocol/schema/internal/jsonschema"
	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/protobuf"
	"chronik/protocol/schema/internal/verdict"
)

// Level is a compatibility level. It determines which schema versions must be able to read each other's data.
type Level string

// The compatibility levels.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD" // the new schema reads old data
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD" // the old schema reads new data
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// ParseLevel accepts a level's name in any case.
func ParseLevel(s string) (Level, error) {
	return parseChoice("compatibility level", s, None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive)
}

// Transitive reports whether the level covers all earlier versions, not only the latest.
func (l Level) Transitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// Policy says how JSON schemas are compared. The empty Policy means Strict.
type Policy string

// The compatibility policies.
const (
	Strict  Policy = "STRICT"
	Lenient Policy = "LENIENT" // optional properties may be added and removed
)

// ParsePolicy accepts a policy's name in any case.
func ParsePolicy(s string) (Policy, error) {
	return parseChoice("compatibility policy", cmp.Or(s, string(Strict)), Strict, Lenient)
}

type (
	// Report is the result of Check.
	Report = verdict.Report
	// Problem names a field, what changed, and how to make the change compatible.
	Problem = verdict.Problem
)

// Check compares a new schema with one earlier version, in the directions that the level asks for.
// The empty Level means Backward.
func Check(next, previous *Schema, l Level, p Policy) Report {
	c := verdict.Comparison{Lenient: p == Lenient}
	l = cmp.Or(l, Backward)
	if l == None {
		return c.Report
	}
	if next.Type() != previous.Type() {
		c.Refuse("SCHEMA_TYPE_CHANGED", "", c.Changed("the schema type", string(next.Type()), string(previous.Type())),
			"use another subject, or set the compatibility level to NONE")
		return c.Report
	}
	if l != Forward && l != ForwardTransitive {
		compare(next, previous, &c)
	}
	if l != Backward && l != BackwardTransitive {
		c.Forward = true
		compare(previous, next, &c)
	}
	return c.Report
}

func compare(reader, writer *Schema, c *verdict.Comparison) {
	before := c.Report
	c.Steps = limit.Comparison
	switch r := reader.format.(type) {
	case *avro.Schema:
		r.Compare(writer.format.(*avro.Schema), c)
	case *protobuf.Schema:
		r.Compare(writer.format.(*protobuf.Schema), c)
	case *jsonschema.Schema:
		r.Compare(writer.format.(*jsonschema.Schema), c)
	}
	if c.Exhausted() {
		c.Report = before
		c.Refuse("TOO_COMPLEX", "", "the schemas are too complex to compare",
			"use smaller unions and less nesting, or set the compatibility level to NONE")
	}
}
