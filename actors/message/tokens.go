package message

import "chronik/actors/cluster"

// CmdAlterToken creates a delegation token or changes its expiry. It needs feature level 2.
const CmdAlterToken CommandKind = "alter-token"

// AlterToken is the body of CmdAlterToken. Times are in Unix milliseconds, by the clock of the asking node.
type AlterToken struct {
	Now int64 `json:"Now"`
	// ForgetBefore removes the tokens that expired before it.
	ForgetBefore int64          `json:"ForgetBefore"`
	Create       *cluster.Token `json:"Create,omitempty"`

	// Without Create, Principal gives the token with this Digest a new Expiry, or removes it.
	Principal string `json:"Principal,omitempty"`
	Digest    []byte `json:"Digest,omitempty"`
	Expiry    int64  `json:"Expiry,omitempty"`
	Remove    bool   `json:"Remove,omitempty"`
}

// TokenResult answers AlterToken.
type TokenResult struct {
	ID     string `json:"ID"`
	Expiry int64  `json:"Expiry"`
}
