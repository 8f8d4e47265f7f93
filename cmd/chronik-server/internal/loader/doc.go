// Package loader turns a node's flags, variables and config file into config.Settings. It accepts the setups of Kafka
// and of its container images. The commands also use it to read the properties and JAAS files of Java clients.
//
// # Invariants
//
//  1. Nothing is ignored silently: Load returns a Notice for each setting that it does not use.
//  2. Settings that describe a cluster never start a single node.
//  3. Load reads only what Given hands it.
//  4. References to config providers are resolved only in static settings, never in a value from a request.
//
// # Where to change what
//
//	load.go         the steps that read and check the options
//	sources.go      precedence of flags, overrides, variables and the file
//	properties.go   the file's syntax
//	environment.go  CHRONIK_*, KAFKA_* and KAFKA_CFG_* variables
//	images.go       Kafka's container images; also bitnami.go, init_settings.go and confluent_local.go
//	mounts.go       their volumes; also outer_volume.go
//	providers.go    references to config providers
//	jaas.go         the JAAS file
//	unknown.go      unknown keys
//	controller.go   a KRaft node's controller listener and voters
//	zookeeper.go    files of Kafka before 4.0
//	template.go     one template for all nodes
package loader
