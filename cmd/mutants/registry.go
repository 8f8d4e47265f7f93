package main

var (
	registryUnits  = []string{"-count=1 ./actors/registry"}
	registryScenes = []string{"-count=1 -run ^TestRegistry ./actors/actortest"}
	registryNodes  = []string{"-count=1 -run ^TestRegistry ./actors/inprocess"}
)

// registryMutants are faults of the schema registry.
var registryMutants = []mutant{
	{"REGISTRY", "a second loss skips to the ids after the first", "actors/registry/ids.go",
		"max(x.losses-counter.losses, 0)", "min(x.losses-counter.losses, 1)", registryUnits},
	{"REGISTRY", "two restores of a point give out the same ids", "actors/registry/ids.go",
		"now-skippedAt", "0", registryUnits},
	{"REGISTRY", "an import takes the id of a deleted schema", "actors/registry/register.go",
		"case old == nil:", "case old == nil || old.deleted:", registryUnits},
	{"REGISTRY", "a list shows every subject", "actors/registry/subjects.go",
		" && x.visible(subject)", "", registryUnits},
	{"REGISTRY", "anyone reads a schema by its id", "actors/registry/schemas.go",
		"s == nil || !x.mayRead(subjects)", "s == nil", registryUnits},
	{"REGISTRY", "a failed read barrier counts", "actors/registry/shard.go",
		" && m.Reason == kerror.None {", " && m.Reason != kerror.MessageTooLarge {", registryUnits},
	{"REGISTRY", "a refused write stays in memory", "actors/registry/shard.go",
		"s.state.undo(r.changes)", "", registryUnits},
	{"REGISTRY", "a check of a replaced version counts", "actors/registry/checker.go",
		"maps.Equal(j.excerpt, excerpt)", "maps.Equal(j.excerpt, j.excerpt)", registryUnits},
	{"REGISTRY", "ids are reused after an unclean election", "actors/registry/ids.go",
		"int64(epoch)/cluster.LossTerms + ", "", registryScenes},
	{"REGISTRY", "caches keep deleted schemas", "actors/registry/shard.go",
		"s.revision.Offset = m.BaseOffset + 1", "", registryScenes},
	{"REGISTRY", "schemas are captured before the data", "actors/backup/cut.go",
		"{ return t.HoldsSchemas() }", "{ return false }", registryScenes},
	{"REGISTRY", "the cache serves any user", "actors/registry/service.go",
		" || !slices.ContainsFunc(item.readers, a.visible) || !a.mayRead(item.readers)", "", registryNodes},
	{"REGISTRY", "a replaced password stays cached", "actors/auth/login_cache.go",
		" || c.users != users", "", registryNodes},
}
