package config

// Sensitive reports whether the value of a broker config may be a secret.
func Sensitive(name string) bool {
	r := findBroker(name)
	return r == nil || r.typ == TypePassword
}
