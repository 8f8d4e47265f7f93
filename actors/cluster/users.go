package cluster

import "chronik/protocol/sasl"

// Users are the users who log in with a password. They are replaced as a whole, so their address identifies a
// version. A nil *Users has none.
type Users struct {
	// ByName has one credential for each of a user's mechanisms, sorted by mechanism.
	ByName map[string][]Credential
}

// Credential is a user's credential for one SCRAM mechanism.
type Credential struct {
	sasl.Credential
	// ID stays the same when the password changes, but not when the credential is deleted and created again.
	ID uint64 `json:"ID"`
}

// All returns the credentials by user name.
func (u *Users) All() map[string][]Credential {
	if u == nil {
		return nil
	}
	return u.ByName
}

// Find returns a user's credential for a mechanism, or nil.
func (u *Users) Find(name string, h sasl.Hash) *Credential {
	all := u.All()[name]
	for i := range all {
		if all[i].Hash == h {
			return &all[i]
		}
	}
	return nil
}
