package cluster

// ClusterLink copies topics from another cluster, its source. It needs feature level 4.
type ClusterLink struct {
	Name   string     `json:"Name"`
	Source LinkSource `json:"Source"`
	// SourceID is the source's cluster id. The link stops if another cluster answers.
	SourceID string `json:"SourceID"`
	// Chronik is set if the source is a Chronik cluster.
	Chronik bool `json:"Chronik,omitempty"`
	// Topics is a regular expression that must match a whole topic name; "" selects all but internal topics.
	Topics   string        `json:"Topics,omitempty"`
	Registry *LinkRegistry `json:"Registry,omitempty"`
	// BytesPerSecond limits what each node fetches; 0 means no limit.
	BytesPerSecond int64 `json:"BytesPerSecond,omitempty"`
	Paused         bool  `json:"Paused,omitempty"`
	// Revision grows when an operator changes or resumes the link. Nodes then reconnect, and retry stopped partitions.
	Revision uint64 `json:"Revision"`
}

// LinkSource says how to connect to another cluster. It names no files, since every node uses it.
type LinkSource struct {
	Servers []string  `json:"Servers"`
	TLS     *LinkTLS  `json:"TLS,omitempty"`
	SASL    *LinkSASL `json:"SASL,omitempty"`
}

// LinkTLS holds certificates and a key in PEM.
type LinkTLS struct {
	CAs         string `json:"CAs,omitempty"` // "" for the system's
	Certificate string `json:"Certificate,omitempty"`
	Key         Secret `json:"Key,omitempty"`
	// AnyHost skips the check of the host name, but not that of the chain.
	AnyHost bool `json:"AnyHost,omitempty"`
}

// LinkSASL is a login. For OAUTHBEARER, User and Password are the client credentials for TokenURL; without that,
// Password is the token.
type LinkSASL struct {
	Mechanism  string            `json:"Mechanism"`
	User       string            `json:"User,omitempty"`
	Password   Secret            `json:"Password,omitempty"`
	TokenURL   string            `json:"TokenURL,omitempty"`
	Scope      string            `json:"Scope,omitempty"`
	Extensions map[string]string `json:"Extensions,omitempty"`
}

// LinkRegistry is the source's schema registry. Without a User, Password is a bearer token.
type LinkRegistry struct {
	URL      string   `json:"URL"`
	User     string   `json:"User,omitempty"`
	Password Secret   `json:"Password,omitempty"`
	TLS      *LinkTLS `json:"TLS,omitempty"`
}

// Secret is a credential that package fmt does not print. JSON does contain it.
type Secret string

func (Secret) String() string { return "[hidden]" }

// GoString hides it from %#v.
func (s Secret) GoString() string { return s.String() }
