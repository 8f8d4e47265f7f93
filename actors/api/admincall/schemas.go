package admincall

import (
	"chronik/protocol/extension"
	"chronik/protocol/schemaapi"
)

// SchemaRegistry makes a request of the registry's REST API with the caller's rights. A refusal is in the response.
// The limit allows for base64.
var SchemaRegistry = &extension.Call[schemaapi.Request, schemaapi.Response]{Name: "schema-registry",
	Via: extension.Shared, Limit: schemaapi.MaxRequest/3*4 + large}
