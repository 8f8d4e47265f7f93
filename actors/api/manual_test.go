package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/protocol"
)

// apiTable returns the manual's table of APIs. APIs with the same rule share a row.
func apiTable() string {
	var rules []string
	names := map[string][]string{}
	for _, key := range Keys() {
		access := registry[key].access
		rule := permissionList(access.needs) + " | " + access.note
		if names[rule] == nil {
			rules = append(rules, rule)
		}
		names[rule] = append(names[rule], protocol.Name(key))
	}
	table := "| APIs | Permissions | Notes |\n|---|---|---|\n"
	for _, rule := range rules {
		table += fmt.Sprintf("| %s | %s |\n", strings.Join(names[rule], ", "), rule)
	}
	return table
}

// checkedByHandler describes the permissions of the calls whose rows do not list them.
var checkedByHandler = map[string]string{
	admincall.OwnAccess.Name:       "none; Describe and DescribeConfigs on a group to see its dead-letter topic",
	admincall.TopicUsage.Name:      "Describe on each Topic that is listed",
	admincall.ListTables.Name:      "Describe on each Topic that is listed",
	admincall.LagFacts.Name:        "Describe on each Group and Topic that is listed",
	admincall.SchemaRegistry.Name:  "[those of its route](#schema-registry)",
	admincall.PreviewDeletion.Name: "[those of the change](../internals/deletion.md#who-may-preview)",
}

// adminTable returns the manual's section on admin calls.
func adminTable() string {
	byNeeds := map[string][]string{}
	byLimit := map[string][]string{}
	byCarrier := map[string][]string{}
	for _, row := range adminRows {
		label := row.name
		if row.event != "" {
			label = "**" + label + "**"
		}
		if row.event != "" && row.event != row.name {
			label += " (`" + row.event + "`)"
		}
		needs := cmp.Or(checkedByHandler[row.name], permissionList(row.needs))
		byNeeds[needs] = append(byNeeds[needs], label)
		limit := "empty"
		if row.limit > 0 {
			limit = fmt.Sprint(row.limit>>10, " KiB")
		}
		byLimit[limit] = append(byLimit[limit], row.name)
		carrier := protocol.Name(int16(row.via.Key))
		byCarrier[carrier] = append(byCarrier[carrier], row.name)
	}
	delete(byLimit, "4 KiB")
	delete(byCarrier, "DescribeCluster")
	return "\n## What each admin call needs\n\n[Admin calls](apis.md#admin-calls) in bold are audited, under their own " +
		"name or the action in parentheses. Create on the\ncluster stands in for Create on a topic.\n" +
		callsBy("Permissions", byNeeds) +
		"\nA call has at most 4 KiB and is carried by DescribeCluster, with these exceptions:\n" +
		callsBy("Largest request", byLimit) + callsBy("Carried by", byCarrier)
}

func callsBy(column string, calls map[string][]string) string {
	table := "\n| " + column + " | Calls |\n|---|---|\n"
	for _, key := range slices.Sorted(maps.Keys(calls)) {
		table += fmt.Sprintf("| %s | %s |\n", key, strings.Join(calls[key], ", "))
	}
	return table
}

// permissionList spells permissions as Kafka's documentation does: DescribeConfigs on Topic.
func permissionList(needs []gate.Permission) string {
	var texts []string
	for _, p := range needs {
		text := camelCase(p.Operation.String()) + " on " + camelCase(p.Resource.String())
		if !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}

func camelCase(constant string) (name string) {
	for word := range strings.SplitSeq(constant, "_") {
		name += word[:1] + strings.ToLower(word[1:])
	}
	return name
}
