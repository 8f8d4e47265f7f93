package config

// Static is the verdict on a broker config that a node is started with.
type Static struct {
	Err         error  // why the name or the value is refused
	Identity    bool   // an option supplies the value, so Err is set
	ClusterOnly bool   // it can be set only as a dynamic config of the cluster
	Ineffective bool   // it is accepted without effect
	Warning     string // why the value does not do what it asks for
}

// CheckStatic checks one static broker config by itself.
func CheckStatic(name, text string) Static {
	r, v, err := acceptBroker(name, text)
	if r == nil {
		return Static{Err: err}
	}
	return Static{err, isIdentity(r), r.scope.clusterOnly, r.ineffective(), r.warning(v)}
}

// ValidateStatic checks the static broker configs of a node against each other.
func ValidateStatic(s *Settings) error {
	b, err := EffectiveBroker(s, nil, nil)
	if err != nil {
		return err
	}
	return b.Groups.Defaults.contradiction("group.")
}

// IsBrokerConfig reports whether a name is that of a broker config, supported or not.
func IsBrokerConfig(name string) bool { return findBroker(name) != nil }

// RefusedBrokerConfigs returns the sorted names of the broker configs that are refused with any value.
func RefusedBrokerConfigs() []string { return sortedKeys(refusedBroker) }

// EmptyIsAValue reports whether empty text sets a broker config to something other than its default.
func EmptyIsAValue(name string) bool {
	r := findBroker(name)
	return r != nil && r.def != "" && r.check == nil && (r.typ == TypeString || r.typ == TypeList)
}
