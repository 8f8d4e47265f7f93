package loader

import (
	"path"
	"strings"

	"chronik/protocol/config"
)

func (l *loader) peerSecurity() {
	s := l.s
	s.PreviousClusterSecret = l.text("previous-cluster-secret")
	s.ClusterSecretOptional = l.boolean("cluster-secret-optional")
	for name, set := range map[string]bool{"previous-cluster-secret": s.PreviousClusterSecret != "",
		"cluster-secret-optional": s.ClusterSecretOptional} {
		if set && s.ClusterSecret == "" {
			l.fail("%s needs --cluster-secret, the secret that all nodes are to have", l.option(name).origin)
		}
	}
}

func (l *loader) linkTokenFiles() {
	for _, name := range config.Elements(strings.Trim(l.text("link-token-files"), ", ")) {
		if !path.IsAbs(name) {
			l.fail("%s: %q is not an absolute path", l.option("link-token-files").origin, name)
		}
		l.s.LinkTokenFiles = append(l.s.LinkTokenFiles, path.Clean(name))
	}
}
