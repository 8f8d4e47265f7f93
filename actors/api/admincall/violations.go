package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/schemaapi"
)

// ViolationsRequest names a topic.
type ViolationsRequest struct {
	Topic string `json:"topic"`
}

// SchemaViolations returns the producers whose records failed validation on one node. A reason may quote a record, so
// it needs Read.
var SchemaViolations = &extension.Call[ViolationsRequest, schemaapi.Violations]{Name: "schema-violations",
	Via: extension.Shared, Limit: small, Needs: []extension.Need[ViolationsRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *ViolationsRequest) string { return r.Topic }}}}
