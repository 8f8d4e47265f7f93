package admin

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Groups returns the stored members of all groups. For Kafka and older releases, the result is not Supported.
func (svc *UserService) Groups(ctx context.Context) (admincall.UserGroups, error) {
	groups, err := onAnyNode(ctx, svc.client, admincall.ListMembers, extension.None{})
	if errors.Is(err, kerr.UnsupportedVersion) {
		return admincall.UserGroups{Members: []acl.Member{}}, nil
	}
	return groups, err
}

// AddMembers adds users to a group. It is idempotent.
func (svc *UserService) AddMembers(ctx context.Context, group string, users ...string) error {
	return svc.alterMembers(ctx, group, users, func(part []string) admincall.AlterMembersRequest {
		return admincall.AlterMembersRequest{Group: group, Add: part}
	})
}

// RemoveMembers removes users from a group. It is idempotent.
func (svc *UserService) RemoveMembers(ctx context.Context, group string, users ...string) error {
	return svc.alterMembers(ctx, group, users, func(part []string) admincall.AlterMembersRequest {
		return admincall.AlterMembersRequest{Group: group, Remove: part}
	})
}

// alterMembers sends a membership change, splitting users in half until each request fits the call's size limit.
func (svc *UserService) alterMembers(ctx context.Context, group string, users []string,
	request func([]string) admincall.AlterMembersRequest,
) error {
	for _, user := range users {
		if err := (acl.Member{Group: group, User: user}).Validate(); err != nil {
			return fail(ErrInvalid, "%v", err)
		}
	}
	body, err := json.Marshal(request(users))
	if err != nil || len(users) == 0 {
		return err
	}
	if len(body) <= admincall.AlterMembers.Limit || len(users) == 1 {
		_, err = onAnyNode(ctx, svc.client, admincall.AlterMembers, request(users))
		return err
	}
	half := len(users) / 2
	return errors.Join(svc.alterMembers(ctx, group, users[:half], request), svc.alterMembers(ctx, group, users[half:], request))
}

// WhoAmI returns the client's principal and groups. It needs no permission. For Kafka and older releases, the error
// wraps kerr.UnsupportedVersion.
func (svc *UserService) WhoAmI(ctx context.Context) (admincall.Identity, error) {
	return onAnyNode(ctx, svc.client, admincall.WhoAmI, extension.None{})
}
