package table

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"

	"chronik/protocol/must"
)

// glueCreateTable is the request of Glue's CreateTable.
type glueCreateTable struct {
	CatalogID    string `json:"CatalogId,omitempty"`
	DatabaseName string `json:"DatabaseName"`
	TableInput   struct {
		Name              string            `json:"Name"`
		TableType         string            `json:"TableType"`
		Parameters        map[string]string `json:"Parameters"`
		StorageDescriptor struct {
			Location string `json:"Location"`
		} `json:"StorageDescriptor"`
	} `json:"TableInput"`
}

// registerInGlue uses Glue's own API, since its REST catalog lacks register-table. Both are served by one host.
func (o *outsideCatalog) registerInGlue(name, location, metadataFile string) (status int, err error) {
	var request glueCreateTable
	request.CatalogID, request.DatabaseName = o.settings.Warehouse, o.settings.Namespace
	table := &request.TableInput
	table.Name, table.TableType = name, "EXTERNAL_TABLE"
	table.Parameters = map[string]string{"table_type": "ICEBERG", "metadata_location": metadataFile}
	table.StorageDescriptor.Location = location
	r, err := o.exchange(http.MethodPost, strings.TrimSuffix(o.settings.URI, "/iceberg")+"/",
		http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"AWSGlue.CreateTable"}}, must.JSON(request))
	switch {
	case err != nil, r.Status == http.StatusOK:
		return r.Status, err
	case bytes.Contains(r.Body, []byte("EntityNotFoundException")):
		status = http.StatusNotFound
	case bytes.Contains(r.Body, []byte("AlreadyExistsException")):
		status = http.StatusConflict
	}
	return status, fmt.Errorf("glue:CreateTable: status %d: %.300q", r.Status, r.Body)
}
