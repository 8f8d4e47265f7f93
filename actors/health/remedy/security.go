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
	CreateUser = Safe{
		Name:    "create-user",
		Command: "user create {NAME} --password-file {FILE}",
		When:    "A user is missing.",
	}
)

var securityRows = []Entry{Secure, FinishSecuring, CreateUser}
