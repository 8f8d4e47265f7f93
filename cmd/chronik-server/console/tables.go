package console

import (
	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
)

// topicTables has a topic's table, and those of deleted topics with its name.
type topicTables struct {
	Tables []admin.Table `json:"tables"`
	admin.TableQueries
}

func (c *call) topicTables() (topicTables, error) {
	found, err := c.admin.Tables.List(c.ctx, c.r.PathValue("topic"))
	if err != nil {
		return topicTables{}, err
	}
	// The catalog URL names the address at which the console reached the node, possibly a loopback address. Use the
	// browser's Host instead, except behind a proxy, which may not forward the catalog's path.
	if c.console.Settings.ConsoleURL == "" && !c.console.namesUpstream(c.r.Host) {
		scheme := "http"
		if c.r.TLS != nil {
			scheme = "https"
		}
		found.Catalog.URL = scheme + "://" + c.r.Host + admincall.CatalogPath
	}
	return topicTables{found.Tables, found.Queries()}, nil
}

type tableColumns struct {
	Columns []admincall.Column `json:"columns"`
}

func (c *call) tableColumns() (tableColumns, error) {
	columns, err := c.admin.Tables.Columns(c.ctx, c.r.PathValue("topic"))
	return tableColumns{columns}, err
}
