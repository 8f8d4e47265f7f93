package app

import "chronik/actors/inprocess"

// What releases up to 0.6.0 have added to the public API.
var (
	_ interface {
		URLs() []string
		RegistryURLs() []string
	} = (*inprocess.Cluster)(nil)
	_ = inprocess.Options{NodeConfigs: func(int) map[string]string { return nil }, ObjectStore: "", HTTP: true}
)
