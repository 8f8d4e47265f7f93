package accesscmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/acl"
)

// identityView is the output of `user whoami`.
type identityView struct {
	Principal string   `json:"principal"`
	Host      string   `json:"host"`
	Groups    []string `json:"groups"`
	// Unknown is the reason why Groups may be incomplete.
	Unknown acl.Reason `json:"unknown,omitempty"`
	// Profile and Workload are nil if the cluster cannot tell them.
	*admin.Profile
	*admin.Workload
}

// whoAmI fails only if the identity is unknown, since scripts use it to check a login.
func whoAmI(r *command.Run) error {
	me, err := command.Query(r, r.Client.Users.WhoAmI)
	if err != nil {
		return err
	}
	groups := slices.Compact(slices.Sorted(me.Groups.All()))
	v := identityView{Principal: me.Principal, Host: me.Host, Groups: append([]string{}, groups...), Unknown: me.Groups.Claim.Unknown}
	profile, err := command.Query(r, r.Client.Users.Profile)
	if err != nil {
		r.Note("warning: cannot show rights, limits and topics: %v", err)
		return r.Show(v, v.print)
	}
	workload, err := command.Query(r, r.Client.Users.Workload)
	if err != nil {
		r.Note("warning: %v", err)
	}
	v.Profile, v.Workload = &profile, &workload
	return r.Show(v, v.print)
}

func (v identityView) print(s *term.Sheet) {
	s.Line("%s from %s", v.Principal, v.Host)
	for _, group := range v.Groups {
		s.Line("%s", group)
	}
	if v.Unknown != "" {
		s.Line("%s; every Deny for a group applies", v.Unknown)
	}
	if v.Profile == nil {
		return
	}
	for _, note := range v.Notes {
		s.Line("%s", note)
	}
	if len(v.Rights)+len(v.Notes) == 0 {
		s.Line("no ACL allows anything to this login")
	}
	printSection(s, v.Rights, 0, []string{"PERMISSION", "RESOURCE", "OPERATIONS", "THROUGH", "HOST"}, rightCells)
	printSection(s, v.Topics, v.TopicCount, []string{"TOPIC", "PARTITIONS", "SIZE", "PRODUCED/S"}, func(t admin.TopicLoad) []string {
		return []string{t.Name, strconv.Itoa(t.PartitionCount), term.SizeText(t.SizeBytes), term.SizeText(t.BytesPerSecond)}
	})
	printSection(s, v.Consumers, v.GroupCount, []string{"GROUP", "TYPE", "STATE", "LAG"}, func(g admin.GroupBacklog) []string {
		lag := term.CountText(g.Lag)
		if more := g.Summary(); more != "" {
			lag += "; also " + more
		}
		return []string{g.Name, g.Type, g.State, lag}
	})
	printSection(s, v.DeadLetters, len(v.Queues), []string{"GROUP", "DEAD-LETTER TOPIC", "RECORDS"}, func(l admin.GroupLetters) []string {
		return []string{l.Group, l.Topic, term.CountText(l.Records)}
	})
	for _, l := range v.DeadLetters {
		for _, line := range l.Stuck.Lines() {
			s.Line("group %s: %s", l.Group, line)
		}
	}
	if v.StuckUnknown != "" {
		s.Line("cannot count stuck dead letters: %s", v.StuckUnknown)
	}
	printSection(s, v.Rules, 0, []string{"RULE", "TOPICS", "LIMIT", "USED"}, func(r admincall.OwnRule) []string {
		return []string{r.Config, r.Prefix + "*", r.Limit, term.CountText(r.Used)}
	})
	printSection(s, v.Quotas, 0, []string{"QUOTA", "LIMIT PER NODE", "CLIENT ID"}, func(q admincall.OwnQuota) []string {
		id := "any"
		if q.ClientID != nil {
			id = strconv.Quote(*q.ClientID)
		}
		return []string{q.Key, strconv.FormatFloat(q.Limit, 'f', -1, 64), id}
	})
}

func rightCells(r admincall.Right) []string {
	resource := fmt.Sprint(r.Resource, " ", r.Name)
	if r.Pattern == acl.Prefixed {
		resource += "*"
	}
	var operations []string
	for _, op := range r.Operations {
		operations = append(operations, op.String())
	}
	return []string{r.Permission.String(), resource, strings.Join(operations, ","), r.Principal, r.Host}
}

// printSection prints a table unless it is empty. If total exceeds the items, it says how many are left out.
func printSection[T any](s *term.Sheet, items []T, total int, header []string, cells func(T) []string) {
	if len(items) == 0 {
		return
	}
	rows := [][]string{header}
	for _, item := range items {
		rows = append(rows, cells(item))
	}
	s.Line("")
	addRows(s, rows)
	if total > len(items) {
		s.Line("and %d more", total-len(items))
	}
}
