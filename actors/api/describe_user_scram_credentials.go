package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// describeUserScramCredentials answers DescribeUserScramCredentials with the mechanisms of some users, or of all.
func describeUserScramCredentials(c *Call) {
	req := c.Request.(*kmsg.DescribeUserSCRAMCredentialsRequest)
	users := c.Image().Users.All()
	var names []string
	asked := map[string]int{}
	for _, u := range req.Users {
		asked[u.Name]++
		if asked[u.Name] == 1 {
			names = append(names, u.Name)
		}
	}
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(users))
	}
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new(string) // as in Apache Kafka
	for _, name := range names {
		x := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		switch x.User = name; {
		case asked[name] > 1:
			x.ErrorCode = int16(kerror.DuplicateResource)
			x.ErrorMessage = new("Cannot describe SCRAM credentials for the same user twice in a single request: " + name)
		case users[name] == nil:
			x.ErrorCode = int16(kerror.ResourceNotFound)
			x.ErrorMessage = new("Attempt to describe a user credential that does not exist: " + name)
		default:
			x.ErrorMessage = new("") // as in Kafka
			for _, credential := range users[name] {
				info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
				info.Mechanism, info.Iterations = int8(credential.Hash), credential.Iterations
				x.CredentialInfos = append(x.CredentialInfos, info)
			}
		}
		resp.Results = append(resp.Results, x)
	}
	c.Reply(resp)
}
