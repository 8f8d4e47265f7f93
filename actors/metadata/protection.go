package metadata

import (
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// checkProtectionLevel refuses deletion.protection while a node may run a release that ignores it.
func checkProtectionLevel(im *cluster.Image, configs map[string]string) error {
	if _, set := configs[config.DeletionProtection]; !set {
		return nil
	}
	return im.Require(cluster.Level4, config.DeletionProtection)
}
