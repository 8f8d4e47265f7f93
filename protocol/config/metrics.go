package config

func init() {
	addBrokerRows(row{name: "metrics.kafka.exporter.enable", own: true, typ: TypeBoolean, def: "false",
		broker: func(b *Broker, v value) { b.ExporterMetrics = v.num == 1 },
		doc:    "Also serve kafka_exporter's series under their names, for existing dashboards and alerts."})
}
