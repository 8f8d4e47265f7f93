package message

import (
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

// CmdAlterUsers changes SCRAM credentials. It needs feature level 2.
const CmdAlterUsers CommandKind = "alter-users"

type (
	// AlterUsers is the body of CmdAlterUsers. Its changes succeed or fail independently.
	AlterUsers struct {
		Changes []UserChange `json:"Changes"`
		// CopiedFrom is the id of the source cluster if a link sends the command.
		CopiedFrom string `json:"CopiedFrom,omitempty"`
	}
	// UserChange sets a user's credential for a mechanism, or deletes it.
	UserChange struct {
		User       string          `json:"User"`
		Delete     bool            `json:"Delete,omitempty"`
		Credential sasl.Credential `json:"Credential"` // to delete, only its Hash is needed
	}
	// UserResults answers AlterUsers, in the same order.
	UserResults struct {
		Results []UserResult `json:"Results"`
	}
	// UserResult is the outcome of one change.
	UserResult struct {
		Code    kerror.Code `json:"Code,omitempty"`
		Message string      `json:"Message,omitempty"`
	}
)
