package main

var (
	loginTests = []string{"-count=1 -run TestLogins|TestMutualTLS|TestBeforeAuth|TestReauth|TestUsersInACluster ./actors/inprocess"}
	oauthTests = []string{"-count=1 -run TestTokens ./actors/access/auth"}
	scramTests = []string{"-count=1 -run TestScram ./protocol/sasl"}
)

// authenticationMutants let a client in without valid credentials, or let it stay.
var authenticationMutants = []mutant{
	{"AUTH", "SCRAM accepts any proof", "protocol/sasl/scram.go",
		"hmac.Equal(h.sum(proof), s.credential.StoredKey)", "hmac.Equal(proof, proof)", scramTests},
	{"AUTH", "SCRAM accepts the nonce of another login", "protocol/sasl/scram.go",
		`fields[1] != "r="+s.nonce &&`, `fields[1] == "" &&`, scramTests},
	{"AUTH", "PLAIN accepts any password of a stored user", "actors/access/auth/password.go",
		"c.Matches(password) && ref != nil", "c.Matches(password) || ref != nil", loginTests},
	{"AUTH", "PLAIN remembers a replaced password", "actors/access/auth/password_cache.go",
		" || s.passwords.users != users", "", []string{"-count=1 ./actors/access/auth"}},
	{"AUTH", "requests are served before the login", "actors/access/auth/session.go",
		"case !isSASL && (key != kmsg.ApiVersions || x.state != awaitingHandshake):",
		"case !isSASL && x.state != awaitingHandshake:", loginTests},
	{"AUTH", "an expired session is still served", "actors/access/auth/session.go",
		"return errExpired", "return nil", loginTests},
	{"AUTH", "re-authentication may change the user", "actors/access/auth/session.go",
		`case x.user != "" && o.User != x.user:`, "case false:", loginTests},
	{"AUTH", "a required client certificate is optional", "actors/access/auth/tls.go",
		"tls.RequireAndVerifyClientCert", "tls.VerifyClientCertIfGiven", loginTests},
	{"AUTH", "the signature of an OAuth token is not checked", "actors/access/auth/oauth.go",
		"token.Claims(k.Key, &claims, &all)", "token.UnsafeClaimsWithoutVerification(&claims, &all)", oauthTests},
	{"AUTH", "an OAuth token for another audience is accepted", "actors/access/auth/oauth.go",
		"AnyAudience: v.audience, ", "", oauthTests},
	{"AUTH", "a server's name is not checked", "protocol/keystore/hostname.go",
		"named.VerifyHostname(host)", "nil", []string{"-count=1 -run TestHostInCommonName ./protocol/keystore"}},
	{"AUTH", "a signing key need not match its certificate", "actors/access/auth/jwks.go",
		"certifies(in.X5c, k.Key)", "true", []string{"-count=1 -run TestKeySets ./actors/access/auth"}},
	{"AUTH", "DescribeConfigs shows a provided value", "protocol/config/describe.go",
		"b.hideProvided(&d)", "", []string{"-count=1 -run TestProvidedValues ./cmd/chronik-server/internal/loader"}},
	{"AUTH", "an error shows a provided value", "cmd/chronik-server/internal/loader/load.go",
		"l.providers.redacted(l.load())", "l.load()", []string{"-count=1 -run TestProvidedValues ./cmd/chronik-server/internal/loader"}},
}
