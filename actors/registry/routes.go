package registry

import "chronik/protocol/acl"

// route is a row of the REST API. In a pattern, {subject} is a subject, {scope} a subject or a context, {arg} any
// segment, and {rest} all further ones.
type route struct {
	method, pattern string
	// needs is checked before serve runs; see access.authorize. Every route must set it.
	needs acl.Operation
	// event is the action in the audit log. A route without one cannot change anything.
	event string
	serve handler
}

var routes = []route{
	{"GET", "", acl.Describe, "", constant(`{}`)},
	{"GET", "associations/resources/{rest}", acl.Describe, "", constant(`[]`)},
	{"GET", "contexts", acl.Describe, "", asList(listContexts)},

	{"GET", "schemas", acl.Describe, "", listSchemas},
	{"GET", "schemas/types", acl.Describe, "", constant(`["JSON","PROTOBUF","AVRO"]`)},
	{"GET", "schemas/ids/{arg}", acl.Describe, "", asJSON(getByID)},
	{"GET", "schemas/ids/{arg}/schema", acl.Describe, "", asText(getByID)},
	{"GET", "schemas/ids/{arg}/subjects", acl.Describe, "", asList(listSubjectsOfID)},
	{"GET", "schemas/ids/{arg}/versions", acl.Describe, "", asList(listVersionsOfID)},
	{"GET", "schemas/guids/{arg}", acl.Describe, "", asJSON(getByGUID)},
	{"GET", "schemas/guids/{arg}/ids", acl.Describe, "", asList(listIDsOfGUID)},
	{"GET", "schemas/hidden-subjects", acl.Alter, "", asJSON(countHiddenSubjects)},
	{"GET", "schemas/next-id", acl.DescribeConfigs, "", asJSON(getNextID)},
	{"PUT", "schemas/next-id", acl.AlterConfigs, "raise-schema-id", asJSON(raiseNextID)},

	{"GET", "subjects", acl.Describe, "", asList(listSubjects)},
	{"POST", "subjects/{subject}", acl.Describe, "", asJSON(lookUp)},
	{"DELETE", "subjects/{subject}", acl.Delete, "delete-subject", asJSON(deleteSubject)},
	{"GET", "subjects/{subject}/metadata", acl.Describe, "", asJSON(getByMetadata)},
	{"GET", "subjects/{subject}/versions", acl.Describe, "", asList(listVersions)},
	{"POST", "subjects/{subject}/versions", acl.Write, "register-schema", asJSON(register)},
	{"GET", "subjects/{subject}/versions/{arg}", acl.Describe, "", asJSON(getVersion)},
	{"DELETE", "subjects/{subject}/versions/{arg}", acl.Delete, "delete-schema", asJSON(deleteVersion)},
	{"GET", "subjects/{subject}/versions/{arg}/schema", acl.Describe, "", asText(getVersion)},
	{"GET", "subjects/{subject}/versions/{arg}/referencedby", acl.Describe, "", asList(listReferrers)},

	{"POST", "compatibility/subjects/{subject}/versions", acl.Describe, "", asJSON(checkCompatibility)},
	{"POST", "compatibility/subjects/{subject}/versions/{arg}", acl.Describe, "", asJSON(checkCompatibility)},

	{"GET", "config", acl.Describe, "", asJSON(getConfig)},
	{"PUT", "config", acl.AlterConfigs, "alter-schema-config", asJSON(putConfig)},
	{"DELETE", "config", acl.AlterConfigs, "alter-schema-config", asJSON(deleteConfig)},
	{"GET", "config/{scope}", acl.Describe, "", asJSON(getConfig)},
	{"PUT", "config/{scope}", acl.AlterConfigs, "alter-schema-config", asJSON(putConfig)},
	{"DELETE", "config/{scope}", acl.AlterConfigs, "alter-schema-config", asJSON(deleteConfig)},

	{"GET", "mode", acl.Describe, "", asJSON(getMode)},
	{"PUT", "mode", acl.AlterConfigs, "alter-schema-mode", asJSON(putMode)},
	{"DELETE", "mode", acl.AlterConfigs, "alter-schema-mode", asJSON(deleteMode)},
	{"GET", "mode/{scope}", acl.Describe, "", asJSON(getMode)},
	{"PUT", "mode/{scope}", acl.AlterConfigs, "alter-schema-mode", asJSON(putMode)},
	{"DELETE", "mode/{scope}", acl.AlterConfigs, "alter-schema-mode", asJSON(deleteMode)},
}

// scans reports whether the route reads all subjects.
func (r *route) scans() bool {
	return r.pattern == "schemas" || r.pattern == "subjects" || r.pattern == "contexts" || r.pattern == "schemas/hidden-subjects"
}
