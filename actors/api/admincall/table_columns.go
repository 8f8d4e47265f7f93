package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// TableColumns returns the columns of a topic's table. Like loading the table from the catalog, it needs Read.
var TableColumns = &extension.Call[TableColumnsRequest, []Column]{Name: "table-columns", Via: extension.Shared, Limit: small,
	Needs: []extension.Need[TableColumnsRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *TableColumnsRequest) string { return r.Topic }}}}

// TableColumnsRequest names the topic.
type TableColumnsRequest struct {
	Topic string `json:"topic"`
}

// Column is a column of a table, or a part of one.
type Column struct {
	Name string `json:"name"` // such as items.element.price
	Type string `json:"type"`
	Note string `json:"note"`
	// Continues names an older column of the same field that cannot hold all of its values, or is "".
	Continues string `json:"continues"`
}

// BadRowReason says why some rows are bad, without quoting their records.
type BadRowReason struct {
	Reason string `json:"reason"`
	Rows   int64  `json:"rows"`
	LastMs int64  `json:"last_ms"`
}
