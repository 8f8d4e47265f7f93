package cluster

// SchemasTopic is the log of the schema registry. It needs feature level 4. Other registries use "_schemas".
const SchemasTopic = "__chronik_schemas"

// HoldsSchemas reports whether a topic is the registry's, and not one of that name from an older release. t may be nil.
func (t *Topic) HoldsSchemas() bool { return t != nil && t.Internal && t.Name == SchemasTopic }
