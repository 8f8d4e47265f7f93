package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

// maxUserChanges bounds one request, which becomes one entry of the metadata log.
const maxUserChanges = 10_000

// userChanges collects the changes of a request, with one result for each user.
type userChanges struct {
	changes []message.UserChange
	results []message.UserResult
	index   map[string]int
}

// add records a change. As in Kafka, a second change for the same user makes both fail.
func (u *userChanges) add(change message.UserChange, result message.UserResult) {
	if at, again := u.index[change.User]; again {
		if u.results[at].Code == kerror.None {
			u.results[at] = message.UserResult{Code: kerror.DuplicateResource,
				Message: "A user credential cannot be altered twice in the same request"}
		}
		return
	}
	u.index[change.User] = len(u.changes)
	u.changes, u.results = append(u.changes, change), append(u.results, result)
}

// alterUserScramCredentials answers AlterUserScramCredentials. The salted passwords stay on this node: they would
// be enough to log in.
func alterUserScramCredentials(c *Call) {
	req := c.Request.(*kmsg.AlterUserSCRAMCredentialsRequest)
	u := userChanges{index: map[string]int{}}
	tooMany := len(req.Deletions)+len(req.Upsertions) > maxUserChanges
	for _, d := range req.Deletions {
		h := sasl.Hash(d.Mechanism)
		u.add(message.UserChange{User: d.Name, Delete: true, Credential: sasl.Credential{Hash: h}}, checkUser(d.Name, h))
	}
	for i := range req.Upsertions {
		x := &req.Upsertions[i]
		change, result := message.UserChange{User: x.Name}, checkUpsertion(x)
		if result.Code == kerror.None && !tooMany {
			change.Credential = sasl.NewCredential(sasl.Hash(x.Mechanism), x.Salt, x.SaltedPassword, x.Iterations)
		}
		u.add(change, result)
	}
	var command message.AlterUsers
	for i, change := range u.changes {
		if u.results[i].Code == kerror.None {
			command.Changes = append(command.Changes, change)
		}
	}
	var decided message.UserResults
	reply := func(code kerror.Code, text string) {
		for i, change := range command.Changes {
			result := message.UserResult{Code: code, Message: text}
			if code == kerror.None {
				result = decided.Results[i]
			}
			u.results[u.index[change.User]] = result
		}
		resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
		for i, r := range u.results {
			x := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
			x.User = u.changes[i].User
			x.ErrorCode, x.ErrorMessage = int16(r.Code), nullable(r.Message)
			resp.Results = append(resp.Results, x)
		}
		c.Reply(resp)
	}
	im := c.Image()
	switch err := im.Require(cluster.Level2, "storing a user"); {
	case len(command.Changes) == 0:
		reply(kerror.None, "")
	case tooMany:
		reply(kerror.PolicyViolation, fmt.Sprintf("a request may change at most %d credentials", maxUserChanges))
	case len(im.Nodes) == 0:
		reply(kerror.NotController, NoLeaderText)
	case err != nil:
		reply(kerror.UnsupportedVersion, err.Error())
	default:
		c.command(message.CmdAlterUsers, command, false, commandPatience, &decided, reply)
	}
}

func unacceptable(text string) message.UserResult {
	return message.UserResult{Code: kerror.UnacceptableCredential, Message: text}
}

func checkUser(name string, h sasl.Hash) message.UserResult {
	switch err := sasl.CheckUserName(name); {
	case name == "":
		return unacceptable("Username must not be empty")
	case err != nil:
		return unacceptable(err.Error())
	case !h.Valid():
		return message.UserResult{Code: kerror.UnsupportedSaslMechanism, Message: "Unknown SCRAM mechanism"}
	}
	return message.UserResult{}
}

func checkUpsertion(x *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) message.UserResult {
	h := sasl.Hash(x.Mechanism)
	result := checkUser(x.Name, h)
	switch {
	case result.Code != kerror.None:
	case x.Iterations < sasl.MinIterations:
		return unacceptable("Too few iterations")
	case x.Iterations > sasl.MaxIterations:
		return unacceptable("Too many iterations")
	case len(x.Salt) == 0 || len(x.Salt) > sasl.MaxSalt:
		return unacceptable(fmt.Sprintf("the salt must have 1 to %d bytes", sasl.MaxSalt))
	case len(x.SaltedPassword) == 0:
		return unacceptable("the salted password is empty")
	}
	return result
}
