package provision

import (
	"crypto/hpke"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"chronik/protocol/sasl"
)

const (
	// MinSecret is the shortest cluster secret that a node accepts. Status shows a hash of it.
	MinSecret = 32
	// ClientID is the client id of the command, whose connections are not listed as plaintext clients.
	ClientID = "chronik-cluster-secure"
	// History is for how long a node remembers a plaintext client after its last connection.
	History = time.Hour
)

// Step is a step of securing a cluster.
type Step string

// The steps, in their order.
const (
	Describe Step = "describe"
	Enroll   Step = "enroll"
	Require  Step = "require"
	Enable   Step = "enable"
	Close    Step = "close"
)

// The steps that have no place in that order.
const (
	ReplaceCA Step = "replace-ca"
	LogOut    Step = "log-out"
)

// OnEveryNode reports whether each node takes the step for itself, dedicated controllers included.
func (s Step) OnEveryNode() bool { return s == Describe || s == Enroll || s == Require }

// Request asks a node for a step.
type Request struct {
	Step Step `json:"Step"`
	// Sealed is the encrypted payload: the cluster secret for Enroll, a JSON Setup for Enable, and a Setup with only the CA
	// for ReplaceCA.
	Sealed []byte `json:"Sealed,omitempty"`
	// Nodes, for Enable, lists the nodes that have completed Require.
	Nodes []int32 `json:"Nodes,omitempty"`
	// User, for LogOut, is whose connections the node closes.
	User string `json:"User,omitempty"`
	// KnowsControllers is set by a command that also prepares the dedicated controllers.
	KnowsControllers bool `json:"KnowsControllers,omitempty"`
	// Controller is the dedicated controller to which the broker forwards the step. It needs feature level 5.
	Controller *int32 `json:"Controller,omitempty"`
}

// Status is a node's state after a step.
type Status struct {
	Error string `json:"Error,omitempty"`
	// Retriable is set if the step may succeed when it is repeated.
	Retriable bool    `json:"Retriable,omitempty"`
	ClusterID string  `json:"ClusterID"`
	Node      int32   `json:"Node"`
	Members   []int32 `json:"Members"`
	// Controllers holds the dedicated controllers, which are not in Members. Until Enable, each value reports whether this
	// node can reach the controller.
	Controllers map[int32]bool `json:"Controllers,omitempty"`
	// Obstacle says why the node cannot be secured, or is "".
	Obstacle string `json:"Obstacle,omitempty"`
	// PublicKey is for Seal. It changes when the node restarts.
	PublicKey []byte `json:"PublicKey,omitempty"`
	// OwnSecret is set if the node's settings have a cluster secret. Secret is the Fingerprint of a stored one.
	OwnSecret bool   `json:"OwnSecret,omitempty"`
	Secret    string `json:"Secret,omitempty"`
	// Done is the last step that is in effect on the node.
	Done Step `json:"Done"`
	// Settled is set if the node has peer connections to all members, and fresh metadata.
	Settled   bool              `json:"Settled,omitempty"`
	Plaintext []PlaintextClient `json:"Plaintext,omitempty"`
	// CA is the Fingerprint of the CA that the node's certificates come from.
	CA            string `json:"CA,omitempty"`
	Administrator string `json:"Administrator,omitempty"`
	// LoggedOut is how many connections LogOut has closed. A release without that step leaves it out.
	LoggedOut *int `json:"LoggedOut,omitempty"`
}

// Reached reports whether a step is in effect on the node.
func (s *Status) Reached(step Step) bool {
	order := []Step{Describe, Enroll, Require, Enable, Close}
	return slices.Index(order, s.Done) >= slices.Index(order, step)
}

// PlaintextClient summarizes the plaintext connections with one address and client id. Both are empty in the overflow
// entry, which covers the clients beyond the tracking limit.
type PlaintextClient struct {
	Host        string `json:"Host"`
	ClientID    string `json:"ClientID"`
	Connections int    `json:"Connections"`
	// Gone is the time since the last connection ended, if none is open.
	Gone time.Duration `json:"Gone,omitempty"`
}

// Setup is the secret part of Enable.
type Setup struct {
	Certificate   []byte            `json:"Certificate"`
	Key           []byte            `json:"Key"`
	Administrator string            `json:"Administrator"`
	Credentials   []sasl.Credential `json:"Credentials"` // in the order of sasl.Hashes
}

// Validate returns an error if clients could not verify the nodes, or the administrator could not log in.
func (s *Setup) Validate(now time.Time) error {
	err := s.ValidateCA(now)
	if err == nil {
		err = sasl.CheckUserName(s.Administrator)
	}
	switch {
	case err != nil:
		return err
	case s.Administrator == "ANONYMOUS" || s.Administrator == "*":
		return errors.New("the administrator's name is reserved; choose another one")
	case !slices.EqualFunc(s.Credentials, sasl.Hashes[:], usable):
		return errors.New("the administrator needs a valid credential for each SCRAM mechanism")
	}
	return nil
}

// ValidateCA returns an error if clients could not verify the nodes.
func (s *Setup) ValidateCA(now time.Time) error {
	ca, err := ParseCA(s.Certificate, s.Key)
	if err != nil {
		return err
	}
	return ca.check(now)
}

func usable(c sasl.Credential, h sasl.Hash) bool {
	return c.Hash == h && len(c.Salt) == sasl.SaltSize && len(c.StoredKey) == h.Size() && len(c.ServerKey) == h.Size() &&
		c.Iterations >= sasl.MinIterations && c.Iterations <= sasl.MaxIterations
}

// Fingerprint identifies a public key or a random secret.
func Fingerprint(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// Key decrypts the secrets sealed for a node. It exists only in that node's memory.
type Key struct{ private hpke.PrivateKey }

// NewKey returns a random key.
func NewKey() (*Key, error) {
	private, err := hpke.MLKEM768X25519().GenerateKey()
	if err != nil {
		return nil, err
	}
	return &Key{private}, nil
}

// Public returns the key for Seal.
func (k *Key) Public() []byte { return k.private.PublicKey().Bytes() }

func (s Step) info() []byte { return []byte("chronik cluster secure 1 " + s) }

// Seal encrypts the secret of a step for the node with a public key.
func Seal(public []byte, step Step, secret []byte) ([]byte, error) {
	key, err := hpke.MLKEM768X25519().NewPublicKey(public)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), step.info(), secret)
}

// Open returns the secret of a request.
func (k *Key) Open(r *Request) ([]byte, error) {
	secret, err := hpke.Open(k.private, hpke.HKDFSHA256(), hpke.AES256GCM(), r.Step.info(), r.Sealed)
	if err != nil {
		return nil, errors.New("cannot decrypt the request; if the node has restarted, run the command again")
	}
	return secret, nil
}
