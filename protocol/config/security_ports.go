package config

func init() {
	addOptions(
		Option{Name: "previous-cluster-secret", Env: "CHRONIK_PREVIOUS_CLUSTER_SECRET", Type: TypePassword, Value: "TEXT",
			Group: groupSecurity, Doc: "also link with nodes that have this secret, while the secret is rotated"},
		Option{Name: "cluster-secret-optional", Env: "CHRONIK_CLUSTER_SECRET_OPTIONAL", Type: TypeBoolean,
			Group: groupSecurity, Doc: "also link with nodes that have no secret, while one is added to a running cluster"},
	)
	addLoadStep((*loader).peerSecurity)
}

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
