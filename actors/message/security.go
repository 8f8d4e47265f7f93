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

type (
	// EnableSecurity turns TLS, SCRAM and ACLs on.
	EnableSecurity struct {
		provision.Setup
		// Nodes are known to require encrypted links. The command is refused if the cluster has others.
		Nodes []kafka.NodeID `json:"Nodes"`
	}

	// Provision asks the broker actor for a node's part of a step of `cluster secure`.
	Provision struct {
		ReplyTo
		Request provision.Request
	}
	// ProvisionReply answers Provision.
	ProvisionReply struct {
		Answered
		Status provision.Status
		// Enable is the command that the step still needs, if any.
		Enable *EnableSecurity
	}
)
