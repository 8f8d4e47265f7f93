package cluster

// Security is what `cluster secure` has set up. It is immutable. While an image has it, ACLs are enforced and
// plaintext listeners serve SASL_SSL.
type Security struct {
	// Certificate and Key are the CA's, in DER. Each node issues its own certificates with them.
	Certificate []byte `json:"Certificate"`
	Key         []byte `json:"Key,omitempty"`
	// Administrator is the name of a user who is a super user and cannot be deleted.
	Administrator string `json:"Administrator"`
	// Closed is set once plaintext clients are refused.
	Closed bool `json:"Closed,omitempty"`
	// OwnSecret is set if the nodes' settings had the cluster secret, so that none stores it. It needs feature level 5.
	OwnSecret bool `json:"OwnSecret,omitempty"`
}

// StoresSecret reports whether a node may lose the cluster secret with its disk. s may be nil.
func (s *Security) StoresSecret() bool { return s != nil && !s.OwnSecret }

// WithoutKey returns a copy that has no secret. s may be nil.
func (s *Security) WithoutKey() *Security {
	if s == nil {
		return nil
	}
	public := *s
	public.Key = nil
	return &public
}
