//go:build e2e

package tables

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"chronik/cmd/internal/e2e"
)

// topic is that of the tests that have one table.
const topic = "orders"

func tableConfigs() map[string]*string {
	return map[string]*string{"iceberg.enable": new("true"), "iceberg.commit.interval.ms": new("100")}
}

// listed is a part of what `table list` says about a table.
type listed struct{ Generation, Rows, Lag int64 }

func listTable(t *testing.T, addrs []string) (listed, error) {
	var list struct{ Tables []listed }
	r := e2e.CommandLine{T: t, Addrs: addrs}.Try("", "table list -o json")
	if err := json.Unmarshal([]byte(r.Stdout), &list); err != nil || len(list.Tables) != 1 {
		return listed{}, fmt.Errorf("table list: %+v", r)
	}
	return list.Tables[0], nil
}

// loaded is a part of what the catalog says about a table.
type loaded struct {
	File     string `json:"metadata-location"`
	Metadata struct{ Location string }
}

func loadTable(n *e2e.Node) (loaded, error) {
	return decode[loaded](e2e.Web.Get(catalogOf(n) + "/v1/namespaces/topics/tables/" + topic))
}

func decode[T any](r *http.Response, err error) (body T, _ error) {
	if err != nil {
		return body, err
	}
	defer func() { _ = r.Body.Close() }()
	if r.StatusCode != http.StatusOK {
		return body, fmt.Errorf("%s: %s", r.Request.URL, r.Status)
	}
	err = json.NewDecoder(r.Body).Decode(&body)
	return body, err
}
