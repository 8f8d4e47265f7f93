package config

// Excerpt is the part of a node's static settings that a restore compares with the lost cluster's. It has no secrets.
type Excerpt struct {
	// Values holds the topic defaults, and the other settings that a restore checks.
	Values map[string]string `json:"Values,omitempty"`
	// The other fields are those of Recorded.
	Static     []string `json:"Static,omitempty"`
	Authorizer bool     `json:"Authorizer,omitempty"`
	Login      bool     `json:"Login,omitempty"`
}

// Excerpt returns the settings that this node reports to the node that runs a restore.
func (s *Settings) Excerpt() *Excerpt {
	e := &Excerpt{Values: map[string]string{}, Static: sortedKeys(s.Kafka),
		Authorizer: s.Kafka["authorizer.class.name"] != "", Login: s.authenticates()}
	for i := range brokerRows {
		r := &brokerRows[i]
		compared := r.means != "" || r.name == keyOffsetsRetention || r.name == keyCleanerEnable || r.name == KeyGroupsClaim
		if value, set := s.Kafka[r.name]; set && compared {
			e.Values[r.name] = value
		}
	}
	return e
}

// Effective returns the configuration that the excerpt and a cluster's dynamic defaults give.
func (e *Excerpt) Effective(clusterDefault map[string]string) *Broker {
	b, _ := EffectiveBroker(&Settings{Kafka: e.Values}, clusterDefault, nil) // the node reports invalid configs
	return b
}
