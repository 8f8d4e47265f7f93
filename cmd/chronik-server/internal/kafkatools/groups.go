package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

var groupsOptions = []option{
	serverOption, configOption,
	{"list", none, "list consumer groups"},
	{"describe", none, "show offsets and lag"},
	{"delete", none, "delete groups without members"},
	{"delete-offsets", none, "delete a group's offsets in topics that its members do not read"},
	{"reset-offsets", none, "plan new offsets for groups without members"},
	{"group", repeated, "group to act on"},
	{"all-groups", none, "act on all consumer groups"},
	{"offsets", none, "describe offsets; the default"},
	{"members", none, "describe members"},
	{"verbose", none, "also describe epochs and assignments"},
	{"state", optional, "show the state; with a value, list only groups in these states"},
	{"type", optional, "list the type; with a value, only groups of these types"},
	{"timeout", one, "milliseconds to wait for the cluster"},
	{"topic", repeated, "topic to act on, as NAME or NAME:PARTITION,..."},
	{"all-topics", none, "reset all partitions in which the group has offsets"},
	{"to-earliest", none, "reset to the oldest record"},
	{"to-latest", none, "reset to the end"},
	{"to-current", none, "keep the offsets; the end where there is none"},
	{"to-offset", one, "reset to an offset"},
	{"to-datetime", one, "reset to a time, as YYYY-MM-DDThh:mm:ss.sss with an optional zone"},
	{"by-duration", one, "reset to some time ago, as PnDTnHnMnS"},
	{"shift-by", one, "add a number to the offsets"},
	{"from-file", one, "reset to the offsets in a file that --export has written"},
	{"dry-run", none, "only show the plan; the default"},
	{"execute", none, "apply the plan"},
	{"export", none, "print the plan as CSV"},
}

const (
	groupsFailure = "\nError: Executing consumer group command failed due to "
	exceptions    = "org.apache.kafka.common.errors."
)

func groups(r *run) error {
	action := r.exactlyOne("list", "describe", "delete", "delete-offsets", "reset-offsets")
	r.onlyWith("describe", "offsets", "members")
	r.onlyWith("describe list", "state")
	r.onlyWith("list", "type")
	r.onlyWith("reset-offsets delete-offsets", "topic")
	r.onlyWith("reset-offsets", append([]string{"dry-run", "export"}, resetTargets...)...)
	r.atMostOne("offsets", "members", "state")
	r.timeout = r.millis("--timeout", r.text("timeout"), r.timeout)
	if action == "list" {
		return listGroups(r)
	}
	r.exactlyOne("group", "all-groups")
	if action == "reset-offsets" {
		return resetOffsets(r)
	}
	if action == "delete-offsets" {
		return deleteOffsets(r)
	}
	names, err := selectGroups(r)
	if err != nil {
		return err
	}
	if action == "delete" {
		return deleteGroups(r, names)
	}
	return each(r, names, func(ctx context.Context, name string) error { return describeGroup(ctx, r, name) })
}

func isConsumerType(kind string) bool { return kind == "classic" || kind == "consumer" }

func consumerGroups(r *run) (all []admin.Group, err error) {
	err = r.step(func(ctx context.Context) (err error) {
		all, err = r.admin.Groups.List(ctx)
		return err
	})
	return slices.DeleteFunc(all, func(g admin.Group) bool {
		return !isConsumerType(g.Type) || (g.Protocol != "" && g.Protocol != "consumer")
	}), err
}

// selectGroups connects, and returns the groups of --group or --all-groups.
func selectGroups(r *run) (names []string, err error) {
	if err := r.connect(adminClientID, r.timeout); err != nil {
		return nil, err
	}
	if !r.has("all-groups") {
		return slices.Compact(slices.Sorted(slices.Values(r.values["group"]))), nil
	}
	all, err := consumerGroups(r)
	for _, g := range all {
		names = append(names, g.Name)
	}
	return names, err
}

// printTable pads each column to its least width or its longest cell. A width of 0 means no padding.
func (r *run) printTable(widths []int, rows [][]string) {
	for _, row := range rows {
		for i := range row {
			row[i] = term.Printable(row[i])
			if widths[i] > 0 {
				widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
			}
		}
	}
	for _, row := range rows {
		for i := range row {
			row[i] = fmt.Sprintf("%-*s", widths[i], row[i])
		}
		r.printf("%s\n", strings.Join(row, " "))
	}
}

// filter returns a predicate for the values that an option lists. An empty list admits every value.
func (a *arguments) filter(name, valid string) func(string) bool {
	listed := commaList(strings.ToLower(a.text(name)))
	for _, value := range listed {
		if !slices.Contains(commaList(strings.ToLower(valid)), value) {
			a.reject("--%s: invalid value %q; use %s", name, value, valid)
		}
	}
	return func(value string) bool { return len(listed) == 0 || slices.Contains(listed, strings.ToLower(value)) }
}

func listGroups(r *run) error {
	ofType := r.filter("type", "Classic, Consumer")
	inState := r.filter("state", "Stable, Empty, Dead, PreparingRebalance, CompletingRebalance, Assigning, Reconciling")
	if err := r.connect(adminClientID, r.timeout); err != nil {
		return err
	}
	all, err := consumerGroups(r)
	if err != nil {
		return err
	}
	var rows [][]string
	add := func(name, kind, state string) {
		row := []string{name}
		if r.has("type") {
			row = append(row, kind)
		}
		if r.has("state") {
			row = append(row, state)
		}
		rows = append(rows, row)
	}
	add("GROUP", "TYPE", "STATE")
	width := 15
	for _, g := range all {
		if ofType(g.Type) && inState(g.State) {
			add(g.Name, strings.ToUpper(g.Type[:1])+g.Type[1:], g.State)
			width = max(width, len(g.Name))
		}
	}
	if len(rows[0]) == 1 {
		r.printTable([]int{0}, rows[1:])
	} else {
		r.printTable([]int{width + 10, 20, 20}, rows)
	}
	return nil
}

func describeGroup(ctx context.Context, r *run, name string) error {
	g, err := r.admin.Groups.DescribeOffsets(ctx, name)
	switch {
	case errors.Is(err, admin.ErrNotFound):
		r.printf("%s%sGroupIdNotFoundException: Group %s not found.\n", groupsFailure, exceptions, term.Printable(name))
		return nil
	case err != nil:
		return err
	case !isConsumerType(g.Type):
		return fmt.Errorf("%q is a %s group; use `chronik-server group describe`", name, g.Type)
	case g.State == "Empty":
		r.warnf("\nConsumer group '%s' has no active members.\n", term.Printable(name))
	case g.State != "Stable":
		r.warnf("\nWarning: Consumer group '%s' is rebalancing.\n", term.Printable(name))
	}
	r.printf("\n")
	switch {
	case r.has("state"):
		return printState(ctx, r, g)
	case r.has("members"):
		return printMembers(ctx, r, g)
	default:
		return printOffsets(ctx, r, g)
	}
}

// printColumns is printTable without the columns that have one of the hidden headings.
func (r *run) printColumns(widths []int, rows [][]string, hidden ...string) {
	for _, heading := range hidden {
		at := slices.Index(rows[0], heading)
		widths = slices.Delete(widths, at, at+1)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], at, at+1)
		}
	}
	r.printTable(widths, rows)
}

func numberCell[T int32 | int64](n T, known bool) string {
	if !known {
		return "-"
	}
	return fmt.Sprint(n)
}

func assignmentCell(set kadm.TopicsSet) string {
	var topics []string
	for _, t := range set.Sorted() {
		if len(t.Partitions) > 0 {
			topics = append(topics, t.Topic+":"+strings.ReplaceAll(strings.Trim(fmt.Sprint(t.Partitions), "[]"), " ", ","))
		}
	}
	return cmp.Or(strings.Join(topics, ";"), "-")
}

func printMembers(ctx context.Context, r *run, g *admin.GroupDescription) error {
	var modern kadm.DescribedConsumerGroup
	if r.has("verbose") && g.Type == "consumer" {
		all, err := kadm.NewClient(r.kafka).DescribeConsumerGroups(ctx, g.Name)
		modern = all[g.Name]
		if err := cmp.Or(err, modern.Err); err != nil {
			return err
		}
	}
	details := map[string]kadm.ConsumerGroupMember{}
	const classicMember, consumerMember = 0, 1
	types := map[int8]bool{}
	for _, m := range modern.Members {
		details[m.MemberID] = m
		types[m.MemberType] = true
	}
	verbose := strings.Fields("CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT UPGRADED")
	rows := [][]string{slices.Concat(strings.Fields("GROUP CONSUMER-ID GROUP-INSTANCE-ID HOST CLIENT-ID #PARTITIONS"), verbose, []string{""})}
	for _, m := range g.Members {
		var assigned kadm.TopicsSet
		for _, p := range m.Assignment {
			assigned.Add(p.Topic, p.Partition)
		}
		d, known := details[m.ID]
		rows = append(rows, []string{g.Name, m.ID, m.InstanceID, m.Host, m.ClientID, fmt.Sprint(len(m.Assignment)),
			numberCell(d.MemberEpoch, known), assignmentCell(assigned), numberCell(modern.AssignmentEpoch, known),
			assignmentCell(d.TargetAssignment), fmt.Sprint(d.MemberType == consumerMember), ""})
	}
	hidden := []string{"", "UPGRADED"} // without --verbose, Kafka ends each line with a space
	if !r.has("verbose") {
		hidden = verbose
	} else if types[classicMember] && types[consumerMember] {
		hidden = []string{""}
	}
	if !slices.ContainsFunc(g.Members, func(m admin.Member) bool { return m.InstanceID != "" }) {
		hidden = append(hidden, "GROUP-INSTANCE-ID")
	}
	r.printColumns([]int{15, 15, 17, 15, 15, 15, 15, 20, 15, 20, 0, 0}, rows, hidden...)
	return nil
}

func printOffsets(ctx context.Context, r *run, g *admin.GroupDescription) (err error) {
	var commits kadm.OffsetResponses
	hidden := []string{"LEADER-EPOCH"}
	if r.has("verbose") {
		hidden = nil
		commits, err = kadm.NewClient(r.kafka).FetchOffsets(ctx, g.Name)
		if err != nil {
			return err
		}
	}
	rows := [][]string{strings.Fields("GROUP TOPIC PARTITION LEADER-EPOCH CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID")}
	members := map[string]admin.Member{"": {ID: "-", Host: "-", ClientID: "-"}}
	for _, m := range g.Members {
		members[m.ID] = m
	}
	for _, p := range g.Offsets {
		m := members[cmp.Or(p.Members...)]
		commit, found := commits.Lookup(p.Topic, p.Partition)
		rows = append(rows, []string{g.Name, p.Topic, fmt.Sprint(p.Partition), numberCell(commit.LeaderEpoch, found && commit.LeaderEpoch >= 0),
			numberCell(p.Offset, p.Offset >= 0), numberCell(p.EndOffset, p.EndOffset >= 0),
			numberCell(p.EndOffset-p.Offset, p.Lag >= 0), m.ID, m.Host, m.ClientID})
	}
	r.printColumns([]int{15, 15, 10, 15, 15, 15, 15, 15, 15, 0}, rows, hidden...)
	return nil
}

func printState(ctx context.Context, r *run, g *admin.GroupDescription) error {
	var assignor string
	var node kadm.BrokerDetail
	var failed error
	epoch, targetEpoch := "-", "-"
	if adm := kadm.NewClient(r.kafka); g.Type == "consumer" {
		all, err := adm.DescribeConsumerGroups(ctx, g.Name)
		assignor = all[g.Name].AssignorName
		epoch, targetEpoch = fmt.Sprint(all[g.Name].Epoch), fmt.Sprint(all[g.Name].AssignmentEpoch)
		node = all[g.Name].Coordinator
		failed = cmp.Or(err, all[g.Name].Err)
	} else {
		all, err := adm.DescribeGroups(ctx, g.Name)
		assignor = all[g.Name].Protocol
		node = all[g.Name].Coordinator
		failed = cmp.Or(err, all[g.Name].Err)
	}
	if failed != nil {
		return failed
	}
	var hidden []string
	if !r.has("verbose") {
		hidden = []string{"GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"}
	}
	r.printColumns([]int{15, 25, 20, 20, 15, 25, 0}, [][]string{
		{"GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS"},
		{g.Name, fmt.Sprintf("%s:%d  (%d)", node.Host, node.Port, node.NodeID), cmp.Or(assignor, "-"), g.State,
			epoch, targetEpoch, fmt.Sprint(len(g.Members))}}, hidden...)
	return nil
}

func deleteGroups(r *run, names []string) error {
	var deleted, refused []string
	err := each(r, names, func(ctx context.Context, name string) error {
		quoted := "'" + term.Printable(name) + "'"
		refusal := "* Group " + quoted + " could not be deleted due to: " + exceptions
		switch err := r.admin.Groups.Delete(ctx, name); {
		case errors.Is(err, admin.ErrNotFound):
			refused = append(refused, refusal+"GroupIdNotFoundException: The group id does not exist.\n")
		case errors.Is(err, admin.ErrConflict):
			refused = append(refused, refusal+"GroupNotEmptyException: The group is not empty.\n")
		case err != nil:
			return err
		default:
			deleted = append(deleted, quoted)
		}
		return nil
	})
	if err == nil && len(refused) == 0 {
		r.printf("Deletion of requested consumer groups (%s) was successful.\n", strings.Join(deleted, ", "))
		return nil
	}
	r.printf("\nError: Deletion of some consumer groups failed:\n%s", strings.Join(refused, ""))
	if len(deleted) > 0 {
		r.printf("\nThese consumer groups were deleted successfully: %s\n", strings.Join(deleted, ", "))
	}
	return err
}
