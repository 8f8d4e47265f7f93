package shape

import "time"

// Outline is the type of a value, as a graph in which recursive types are cycles. Unlike a Shape it is never too large,
// since its user decides how far to unfold it. It is immutable.
type Outline struct {
	Kind             Kind
	Precision, Scale int
	Unit             time.Duration // of a time that is encoded as a number
	Name             string        // of a record or message; the title of a JSON schema
	Members          []Member      // of a Struct, which may have none
	Key, Element     *Outline

	// Union is set if the members are the non-null branches of an Avro union.
	Union bool
	// Labels holds an Avro type's name as a union branch, followed by the names of the branches that it can replace.
	Labels []string
	// Open is set for JSON Schema types, whose values may contain more than the schema declares.
	Open bool
}

// Member is a field or branch of an Outline.
type Member struct {
	Name    string
	Aliases []string
	Number  int // of a Protobuf field
	Type    *Outline
}

// Graph makes one Outline for each key. It does not recurse, since types can form long chains.
type Graph[K comparable] struct {
	made  map[K]*Outline
	queue []func() *Outline
}

// Node returns the Outline of a key. It is empty until Finish has called describe.
func (g *Graph[K]) Node(key K, describe func() Outline) *Outline {
	if g.made == nil {
		g.made = map[K]*Outline{}
	}
	if g.made[key] == nil {
		o := new(Outline)
		g.made[key] = o
		g.queue = append(g.queue, func() *Outline {
			*o = describe()
			return o
		})
	}
	return g.made[key]
}

// Finish describes all nodes, and estimates their memory.
func (g *Graph[K]) Finish() (bytes int) {
	for ; len(g.queue) > 0; g.queue = g.queue[1:] {
		o := g.queue[0]()
		bytes += 144 + 56*cap(o.Members) + 16*cap(o.Labels)
	}
	return bytes
}
