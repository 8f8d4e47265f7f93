package remedy

// Remedies for authentication and authorization.
var (
	Secure = Safe{
		Name:    "secure",
		Command: "cluster secure",
		When:    "The cluster is open to everyone.",
	}
	FinishSecuring = Safe{
		Name:    "finish-securing",
		Command: "cluster secure --finish",
		When:    "All clients log in, but plaintext is still served.",
	}
	AddClient = Safe{
		Name:    "add-client",
		Command: "cluster secure --client {NAME}",
		When:    "An application still uses plaintext.",
	}
	AllowClient = Safe{
		Name:    "allow-client",
		Command: "acl add --principal {PRINCIPAL} --operation read,write --topic {TOPIC} --group {GROUP}",
		When:    "An application's new user has no rights yet.",
	}
	NewCA = Safe{
		Name:    "new-ca",
		Command: "cluster secure --new-ca",
		When:    "The cluster's CA is to be replaced.",
	}
	SwitchCA = Safe{
		Name:    "switch-ca",
		Command: "cluster secure --switch-ca",
		When:    "All clients trust the next CA.",
	}
	GiveSecret = Safe{
		Name: "give-secret",
		Action: "start the node once with CHRONIK_CLUSTER_SECRET set to the content of cluster.secret in the security " +
			"directory (default: chronik-security)",
		When: "A node of a secured cluster is new, has lost its disk, or is back from a copy that predates the secret.",
	}
	CreateUser = Safe{
		Name:    "create-user",
		Command: "user create {NAME} --password-file {FILE}",
		When:    "A user is missing.",
	}
)

var securityRows = []Entry{Secure, FinishSecuring, AddClient, AllowClient, NewCA, SwitchCA, GiveSecret, CreateUser}

// SecretAdvice is the advice for a node without the cluster secret. Such a node cannot tell whether the operator or
// `cluster secure` set the secret, so the advice covers both.
func SecretAdvice() Advice {
	return Advise("give all nodes the same --cluster-secret; if you never set one, %s", GiveSecret.With())
}
