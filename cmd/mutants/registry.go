package main

var (
	registryUnits    = []string{"-count=1 ./actors/registry"}
	registryScenes   = []string{"-count=1 -run ^TestRegistry ./actors/actortest"}
	registryNodes    = []string{"-count=1 -run ^TestRegistry ./actors/inprocess"}
	schemaProperties = []string{"-count=1 -run ^TestCompatibleChangeReadsOldRecords ./protocol/schema"}
	schemaRoundTrips = []string{"-count=1 -run ProducedAgain ./protocol/schema"}
)

// registryMutants are faults of the schema registry.
var registryMutants = []mutant{
	{"REGISTRY", "a second loss skips to the ids after the first", "actors/registry/ids.go",
		"max(x.losses-counter.losses, 0)", "min(x.losses-counter.losses, 1)", registryUnits},
	{"REGISTRY", "two restores of a point give out the same ids", "actors/registry/ids.go",
		"now-skippedAt", "0", registryUnits},
	{"REGISTRY", "an import takes the id of a deleted schema", "actors/registry/register.go",
		"case old == nil:", "case old == nil || old.deleted:", registryUnits},
	{"REGISTRY", "soft-deleted schemas are evicted without the setting", "actors/registry/evict.go",
		"if !x.evicts {", "if false {", registryUnits},
	{"REGISTRY", "a referenced version is evicted", "actors/registry/evict.go",
		"x.state.referrers[v.key] != nil || ", "", registryUnits},
	{"REGISTRY", "a list shows every subject", "actors/registry/subjects.go",
		" && x.visible(subject)", "", registryUnits},
	{"REGISTRY", "anyone reads a schema by its id", "actors/registry/schemas.go",
		"s == nil || !x.mayRead(subjects)", "s == nil", registryUnits},
	{"REGISTRY", "a failed read barrier counts", "actors/registry/shard.go",
		"	if leads {", "	if true {", registryUnits},
	{"REGISTRY", "a refused write stays in memory", "actors/registry/shard.go",
		"s.state.undo(r.changes)", "", registryUnits},
	{"REGISTRY", "a check of a replaced version counts", "actors/registry/checker.go",
		"maps.Equal(j.excerpt, excerpt)", "maps.Equal(j.excerpt, j.excerpt)", registryUnits},
	{"REGISTRY", "ids are reused after an unclean election", "actors/registry/ids.go",
		"int64(epoch)/cluster.LossTerms + ", "", registryScenes},
	{"REGISTRY", "caches keep deleted schemas", "actors/registry/shard.go",
		"s.revision.Offset = m.BaseOffset + 1", "", registryScenes},
	{"REGISTRY", "schemas are captured before the data", "actors/objectstore/backup/cut.go",
		"{ return t.HoldsSchemas() }", "{ return false }", registryScenes},
	{"REGISTRY", "the cache serves any user", "actors/registry/service.go",
		"!slices.ContainsFunc(item.readers, a.visible) || !a.mayRead(item.readers)", "false && slices.ContainsFunc(item.readers, a.visible)", registryNodes},
	{"REGISTRY", "a replaced password stays cached", "actors/access/auth/login_cache.go",
		" || c.users != users", "", registryNodes},
	{"REGISTRY", "normalize finds a version with other metadata", "actors/registry/candidate.go",
		"d.Equal(stored) ||", "d.Text == stored.Text ||", registryUnits},
	{"REGISTRY", "branches of oneOf may overlap unnoticed", "protocol/schema/internal/jsonschema/compare.go",
		"return c.exclusive(g, path)", "return true", schemaProperties},
	{"REGISTRY", "if, contains and propertyNames are not compared", "protocol/schema/internal/jsonschema/compare_keywords.go",
		"!c.exact || c.conditions(g, ws, path)", "true", schemaProperties},
	{"REGISTRY", "what may be evaluated counts as evaluated", "protocol/schema/internal/jsonschema/compare_unevaluated.go",
		"c.closure(r, c.Lenient)", "c.closure(r, true)", schemaProperties},
	{"REGISTRY", "an invalid Avro default passes without a warning", "protocol/schema/internal/avro/compare.go",
		"!c.quiet && !c.defaults.valid(&f)", "false", schemaProperties},
	{"REGISTRY", "a string must become UTF-8 without a warning", "protocol/schema/internal/protobuf/compare.go",
		"r.utf8 && !w.utf8", "false", schemaProperties},
	{"REGISTRY", "unknown Protobuf fields are not produced again", "protocol/schema/internal/protobuf/encode.go",
		"m.SetUnknown(raw.Value)", "", schemaRoundTrips},
}
