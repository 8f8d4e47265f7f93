package shape

import "time"

// Target is the form in which a walk passes a value to its Visitor. It is derived from the value's Shape or Outline,
// and may leave out fields, repeat them, or give them other kinds. Every value can be JSON.
type Target struct {
	Kind             Kind
	Precision, Scale int
	Unit             time.Duration // as in the Outline
	Parts            []Part        // of a Struct, in the order of From
	Key, Element     *Target

	// Copy is set if the value is also stored elsewhere, so a value that does not fit is not a failure.
	Copy bool
	// Branches replaces an Avro union by the value of its branch. It has a target or nil for each member.
	Branches []*Target
	// Wrap makes an Avro value the only branch of a union.
	Wrap bool
	// Unwrap is set if the target is for the branch of a top-level Avro union, or the only element of a repeated field.
	Unwrap bool
}

// Part is a field of a Target. The copies of a field come before the field itself.
type Part struct {
	Name   string // selects a JSON property
	From   int    // selects a field or branch in the other formats
	To     int    // the argument of Visitor.Field
	Target *Target
}

// Target returns a new Target that passes on the values of s as they are. s may be nil.
func (s *Shape) Target() *Target {
	if s == nil {
		return nil
	}
	t := &Target{Kind: s.Kind, Precision: s.Precision, Scale: s.Scale, Key: s.Key.Target(), Element: s.Element.Target()}
	for i, f := range s.Fields {
		t.Parts = append(t.Parts, Part{Name: f.Name, From: i, To: i, Target: f.Shape.Target()})
	}
	return t
}

// Loss describes the information in a value that did not reach the Visitor, apart from failures and fields that the Target omits.
type Loss struct {
	Undeclared bool   // unknown Protobuf fields, or JSON that its schema does not describe
	Rounded    bool   // such as nanoseconds, a time's offset from UTC, or digits beyond those of a double
	Branch     string // the name of the branch of a top-level JSON union
	Invalid    bool   // the walk is complete despite its error: the value is JSON that breaks its schema
}
