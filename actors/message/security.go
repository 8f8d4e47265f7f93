package message

import (
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
)

// The commands of `cluster secure`. They need feature level 2, and have an empty result.
const (
	CmdEnableSecurity CommandKind = "enable-security"
	CmdClosePlaintext CommandKind = "close-plaintext"
)

// CmdReplaceCA has a provision.Setup with only the CA. It needs feature level 4, and has an empty result.
const CmdReplaceCA CommandKind = "replace-ca"

type (
	// EnableSecurity turns TLS, SCRAM and ACLs on.
	EnableSecurity struct {
		provision.Setup
		// Nodes are known to require encrypted peer connections. The command is refused if the cluster has any other node.
		Nodes []kafka.NodeID `json:"Nodes"`
		// OwnSecret is that of cluster.Security.
		OwnSecret bool `json:"OwnSecret,omitempty"`
	}

	// Provision asks the broker actor for a node's part of a step of `cluster secure`.
	Provision struct {
		ReplyTo
		Request provision.Request
		Remote  string // the address of the requesting connection, which a logout leaves open
	}
	// ProvisionReply answers Provision.
	ProvisionReply struct {
		Answered
		Status provision.Status
		// Enable is the command that the step still needs, if any.
		Enable *EnableSecurity
		// NewCA is likewise the body of CmdReplaceCA.
		NewCA *provision.Setup
	}
)
