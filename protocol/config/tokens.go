package config

// Tokens has the settings of delegation tokens. Without a Secret there are none.
type Tokens struct {
	Secret                                  string
	MaxLifetimeMs, RenewalMs, KeepExpiredMs int64
}

func init() {
	// A longer time is as good as for ever, and could overflow.
	millis := func(v value) int64 { return min(v.num, 1<<50) }
	addBrokerRows(
		row{name: "delegation.token.secret.key", typ: TypePassword, none: true,
			broker: func(b *Broker, v value) { b.Access.Tokens.Secret = v.text },
			doc:    "Secret from which the passwords of delegation tokens are derived; the same on every node."},
		row{name: "delegation.token.max.lifetime.ms", typ: TypeLong, def: "604800000", check: atLeast(1),
			broker: func(b *Broker, v value) { b.Access.Tokens.MaxLifetimeMs = millis(v) },
			doc:    "Time beyond which a delegation token cannot be renewed."},
		row{name: "delegation.token.expiry.time.ms", typ: TypeLong, def: "86400000", check: atLeast(1),
			broker: func(b *Broker, v value) { b.Access.Tokens.RenewalMs = millis(v) },
			doc:    "Time for which a delegation token is valid unless it is renewed."},
		row{name: "delegation.token.expiry.check.interval.ms", typ: TypeLong, def: "3600000", check: atLeast(1),
			broker: func(b *Broker, v value) { b.Access.Tokens.KeepExpiredMs = millis(v) },
			doc:    "Time for which an expired delegation token is still listed."},
	)
}
