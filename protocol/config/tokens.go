package config

// Tokens holds the settings of delegation tokens, which are disabled if Secret is empty.
type Tokens struct {
	Secret                                  string
	MaxLifetimeMs, RenewalMs, KeepExpiredMs int64
}

// tokenRows are the configs of delegation tokens.
var tokenRows = []row{
	{name: "delegation.token.secret.key", scope: sharedSecret, typ: TypePassword, none: true,
		broker: func(b *Broker, v value) { b.Access.Tokens.Secret = v.text },
		doc:    "Secret from which the passwords of delegation tokens are derived; the same on every node."},
	{name: "delegation.token.max.lifetime.ms", scope: compared, typ: TypeLong, def: "604800000", check: atLeast(1),
		broker: func(b *Broker, v value) { b.Access.Tokens.MaxLifetimeMs = tokenMillis(v) },
		doc:    "Time beyond which a delegation token cannot be renewed."},
	{name: "delegation.token.expiry.time.ms", scope: compared, typ: TypeLong, def: "86400000", check: atLeast(1),
		broker: func(b *Broker, v value) { b.Access.Tokens.RenewalMs = tokenMillis(v) },
		doc:    "Time for which a delegation token is valid unless it is renewed."},
	{name: "delegation.token.expiry.check.interval.ms", scope: highest, typ: TypeLong, def: "3600000", check: atLeast(1),
		broker: func(b *Broker, v value) { b.Access.Tokens.KeepExpiredMs = tokenMillis(v) },
		doc:    "Time for which an expired delegation token is still listed."},
}

// tokenMillis caps a duration at a practically infinite value, to avoid overflow.
func tokenMillis(v value) int64 { return min(v.num, 1<<50) }
