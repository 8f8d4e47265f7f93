package linksync

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// listKafkaUsers names the users and quotas that an operator must set up here, since Kafka reveals no passwords.
func listKafkaUsers(s *scope, done func(Result)) {
	var r Result
	finish := func(err error) {
		if err != nil {
			r.Items.Add(checklist.HiddenUsers.Because(err))
		}
		done(r)
	}
	// The ACLs come first, because Kafka never answers an unauthorized listing of users.
	ReadACLs(s.Client, kmsg.ACLResourceTypeAny, func(acls []acl.ACL, err error) {
		if err != nil && !errors.Is(err, ErrNoAuthorizer) {
			finish(err)
			return
		}
		req := kafkaclient.Request{Lane: syncLane, Body: &kmsg.DescribeUserSCRAMCredentialsRequest{}}
		kafkaclient.Exchange(s.Client, req, func(resp *kmsg.DescribeUserSCRAMCredentialsResponse, err error) {
			if err == nil {
				err = kafkaclient.Refusal(resp.ErrorCode, "Describe", "the cluster")
			}
			if err != nil {
				finish(err)
				return
			}
			r.Items = missingUsers(s.image(), resp.Results, acls)
			listKafkaQuotas(s, &r.Items, finish)
		})
	})
}

func missingUsers(im *cluster.Image, users []kmsg.DescribeUserSCRAMCredentialsResponseResult, acls []acl.ACL) (items checklist.List) {
	known := map[string]bool{"*": true, "ANONYMOUS": true}
	for name := range im.Users.All() {
		known[name] = true
	}
	var passwords, others []string
	for _, u := range users {
		if !known[u.User] {
			passwords = append(passwords, u.User)
		}
		known[u.User] = true
	}
	for _, a := range acls {
		if name, ok := strings.CutPrefix(a.Principal, "User:"); ok && !known[name] {
			others = append(others, name)
		}
	}
	items.AddIfAny(checklist.Passwords, passwords)
	items.AddIfAny(checklist.Principals, others)
	return items
}

func listKafkaQuotas(s *scope, items *checklist.List, done func(error)) {
	req := kafkaclient.Request{Lane: syncLane, Body: &kmsg.DescribeClientQuotasRequest{}}
	kafkaclient.Exchange(s.Client, req, func(resp *kmsg.DescribeClientQuotasResponse, err error) {
		if err != nil {
			done(err)
			return
		}
		var missing []string
		for _, e := range resp.Entries {
			if entity := entityOf(e.Entity); s.image().Rules().Quotas[entity] == nil {
				missing = append(missing, entity.String())
			}
		}
		items.AddIfAny(checklist.Quotas, missing)
		done(kafkaclient.Refusal(resp.ErrorCode, "DescribeConfigs", "the cluster"))
	})
}

func entityOf(parts []kmsg.DescribeClientQuotasResponseEntryEntity) (e quota.Entity) {
	for _, given := range parts {
		if p := e.Part(given.Type); p != nil {
			*p = quota.Part{Set: true, Default: given.Name == nil, Name: text(given.Name)}
		}
	}
	return e
}
