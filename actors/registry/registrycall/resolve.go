package registrycall

import (
	"slices"

	"chronik/actors/message"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// Key names a schema by its GUID or, if that is zero, by its id in a context: "" or ":.name:".
type Key struct {
	Context string
	ID      int32
	GUID    schema.GUID
}

// Entry is a parsed schema. It is immutable.
type Entry struct {
	Context string
	ID      int32
	Schema  *schema.Schema
	// Subjects are those in which it has a version that is not deleted, qualified and sorted.
	Subjects []string
	// Deleted has the subjects of soft-deleted versions. Like Repeated, it needs feature level 6.
	Deleted []string
	// Repeated is true for a schema of the default context whose id another context has used too.
	Repeated bool
}

// LiveIn reports whether Subjects has a subject.
func (e *Entry) LiveIn(subject string) bool {
	_, found := slices.BinarySearch(e.Subjects, subject)
	return found
}

// Resolve asks the manager for a schema's current Entry, behind a read barrier and without ACLs.
type Resolve struct {
	message.ReplyTo
	Key Key
}

// ResolveReply answers Resolve with one of its fields. An unknown schema is schemaapi.SchemaNotFound.
type ResolveReply struct {
	message.Answered
	Entry *Entry
	Err   *schemaapi.Error
}
