package config

// EvictDeletedSubjects is the setting that lets soft-deleted subjects give way to new ones.
const EvictDeletedSubjects = "schema.registry.evict.deleted.subjects"

// registryRows are the configs of the schema registry.
var registryRows = []row{
	{name: EvictDeletedSubjects, level: 7, typ: TypeBoolean, def: "false", update: clusterWide, own: true, scope: clusterOnly,
		broker: func(b *Broker, v value) { b.EvictDeletedSubjects = v.num != 0 },
		doc: "Whether a schema registry that is short of room permanently deletes the subjects that were soft-deleted first. " +
			"Records with their schemas may become undecodable."},
}
