package config

func init() {
	addOptions(
		Option{Name: "previous-cluster-secret", Env: "CHRONIK_PREVIOUS_CLUSTER_SECRET", Type: TypePassword, Value: "TEXT",
			Group: groupSecurity, Doc: "also link with nodes that have this secret, while the secret is rotated"},
		Option{Name: "cluster-secret-optional", Env: "CHRONIK_CLUSTER_SECRET_OPTIONAL", Type: TypeBoolean,
			Group: groupSecurity, Doc: "also link with nodes that have no secret, while one is added to a running cluster"},
		Option{Name: "metrics-tls", Env: "CHRONIK_METRICS_TLS", Type: TypeBoolean, Group: groupSecurity,
			Doc: "serve the metrics port with TLS, using the ssl.* settings or listener.name.metrics.ssl.*"},
		Option{Name: "metrics-auth", Env: "CHRONIK_METRICS_AUTH", Type: TypeBoolean, Group: groupSecurity,
			Doc: "require an authenticated user for /metrics, too"},
	)
	addLoadStep((*loader).peerSecurity)
	addLoadStep(func(l *loader) { l.s.MetricsTLS, l.s.MetricsAuth = l.boolean("metrics-tls"), l.boolean("metrics-auth") })
}

// metricsListener is the name of the HTTP port in settings, logs and metrics.
const metricsListener = "METRICS"

// MetricsListener returns the HTTP port as a listener, for its TLS settings.
func (s *Settings) MetricsListener() Listener {
	l := Listener{Endpoint: Endpoint{metricsListener, s.BindAddr, s.MetricsPort}, Protocol: Plaintext, configs: s.Kafka}
	if s.MetricsTLS {
		l.Protocol = SSL
	}
	return l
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
