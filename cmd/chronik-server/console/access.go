package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/audit"
	"chronik/protocol/acl"
)

type userRow struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

func (c *call) listUsers() (out list[userRow], err error) {
	users, err := c.adm.DescribeUserSCRAMs(c.ctx)
	if err != nil {
		return out, err
	}
	var all []userRow
	for _, u := range users.Sorted() {
		row := userRow{u.User, []string{}}
		for _, info := range u.CredInfos {
			row.Mechanisms = append(row.Mechanisms, info.Mechanism.String())
		}
		all = append(all, row)
	}
	return listOf(c, all, func(u userRow) string { return u.Name })
}

// acls returns all ACLs, and whether they are enforced.
func (c *call) acls() (all []acl.ACL, enforced bool, err error) {
	resp, err := (&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, Operation: kmsg.ACLOperationAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}).RequestWith(c.ctx, c.cl)
	if err != nil || resp.ErrorCode == kerr.SecurityDisabled.Code {
		return nil, false, err
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			all = append(all, acl.ACL{Resource: acl.ResourceType(r.ResourceType), Name: r.ResourceName,
				Pattern: acl.PatternType(r.ResourcePatternType), Principal: a.Principal, Host: a.Host,
				Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.PermissionType)})
		}
	}
	return all, true, kerr.ErrorForCode(resp.ErrorCode)
}

type aclList struct {
	list[acl.ACL]
	Enforced bool `json:"enforced"`
}

func (c *call) listACLs() (out aclList, err error) {
	all, enforced, err := c.acls()
	if out.Enforced = enforced; err == nil {
		out.list, err = listOf(c, all, acl.ACL.String)
	}
	return out, err
}

type quotaRow struct {
	Entity string             `json:"entity"`
	Values map[string]float64 `json:"values"`
}

func (c *call) listQuotas() (out list[quotaRow], err error) {
	quotas, err := c.adm.DescribeClientQuotas(c.ctx, false, nil)
	if err != nil {
		return out, err
	}
	var all []quotaRow
	for _, q := range quotas {
		var parts []string
		for _, e := range q.Entity {
			parts = append(parts, e.Type+"="+*cmp.Or(e.Name, new("<default>")))
		}
		row := quotaRow{strings.Join(parts, ", "), map[string]float64{}}
		for _, v := range q.Values {
			row.Values[v.Key] = v.Value
		}
		all = append(all, row)
	}
	slices.SortFunc(all, func(a, b quotaRow) int { return cmp.Compare(a.Entity, b.Entity) })
	return listOf(c, all, func(q quotaRow) string { return q.Entity })
}

type denialRow struct {
	Node int32 `json:"node"`
	audit.Denied
}

var errNoDenials = refuse(http.StatusForbidden, "reading denials needs Alter on the cluster")

func (c *call) listDenials() (out list[denialRow], err error) {
	if !c.console.Node.Config().Access.Authorize {
		return listOf(c, []denialRow{}, nil)
	}
	var mu sync.Mutex
	var all []denialRow
	refused := false
	parts := map[string]func(context.Context) error{}
	for _, node := range c.online() {
		parts[fmt.Sprintf("denials of node %d", node)] = func(ctx context.Context) error {
			denials, err := c.denialsAt(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			refused = refused || err == errNoDenials
			for _, d := range denials {
				all = append(all, denialRow{node, d})
			}
			return err
		}
	}
	if c.optional(parts); refused {
		return out, errNoDenials
	}
	slices.SortFunc(all, func(a, b denialRow) int { return b.Last.Compare(a.Last) })
	return listOf(c, all, func(d denialRow) string { return d.Principal + " " + d.Name + " " + d.ClientID })
}

func (c *call) denialsAt(ctx context.Context, node int32) ([]audit.Denied, error) {
	query, _ := json.Marshal(audit.Control{Principal: acl.Everyone})
	req := kmsg.NewPtrCreateACLsRequest()
	req.UnknownTags.Set(audit.Tag, query)
	resp, err := req.RequestWith(ctx, c.cl.Broker(int(node)))
	if err != nil {
		return nil, err
	}
	var answer audit.Answer
	err = errNoDenials // a refusal of a request without creations has no place for an error
	resp.UnknownTags.Each(func(tag uint32, b []byte) {
		if tag == audit.Tag {
			err = json.Unmarshal(b, &answer)
		}
	})
	if answer.Error != "" {
		err = refuse(http.StatusServiceUnavailable, "%s", answer.Error)
	}
	return answer.Denials, err
}
