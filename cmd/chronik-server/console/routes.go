package console

import (
	"reflect"
	"strings"

	"chronik/cmd/chronik-server/admin"
)

// route is an endpoint. in and out are the types of its bodies, for the OpenAPI file.
type route struct {
	method, path, summary string
	params                []string // of the query
	public                bool     // needs no login
	in, out               reflect.Type
	handle                func(*call) (any, error)
}

// done is the response of a change that has no result.
type done struct {
	Warning string `json:"warning,omitempty"` // the change was made, but is probably a mistake
	// RevertCommand takes a change of configs or quotas back, and so does a PATCH of configs with Revert.
	RevertCommand string       `json:"revert_command,omitempty"`
	Revert        configChange `json:"revert,omitzero"`
	// RevertProblem says what they cannot restore.
	RevertProblem string `json:"revert_problem,omitempty"`
}

var routes = []route{
	public(on("GET /session", (*call).getSession, "Tell whether a login is needed, and who is logged in")),
	public(with("POST /session", (*call).logIn, "Log in; send the token as a bearer token")),
	public(on("DELETE /session", (*call).logOut, "Log out on all nodes")),
	public(on("GET /session/oidc", (*call).beginOIDC, "Begin a login at the identity provider")),
	public(with("POST /session/renew", (*call).renewSession, "Get the next token of a login at the identity provider")),

	on("GET /rights?topic&subject&group", (*call).getRights, "List the operations that you are allowed"),
	on("GET /whoami/groups?page", (*call).listOwnGroups, "List the groups that you may describe, the worst lag first"),
	on("GET /whoami", (*call).whoAmI, "Get your groups, rights, topic rules, quotas and dead-letter topics"),

	on("GET /overview", (*call).overview, "Get the cluster's health, its nodes and their counters"),
	on("GET /history?node", (*call).lastHour, "Get the last hour of throughput, latency in seconds and free space"),
	on("GET /safeguards", (*call).safeguards, "Tell whether the cluster is secured, and its last verified restore point"),
	on("GET /backups?q&sort&page", (*call).listBackups, "List restore points, newest first"),
	on("GET /tasks", (*call).listTasks, "List each node's background work; an unknown figure is -1"),
	on("GET /traffic?price", (*call).rackTraffic, "Measure the traffic between racks for three seconds, and compute its monthly cost"),
	on("GET /transactions?q&sort&page", (*call).listTransactions, "List open transactions, oldest first"),
	with("POST /transactions/abort", (*call).abortTransaction, "Abort a listed transaction, and fence its producer"),
	on("GET /actors", (*call).busiestActors, "Watch the actors for half a second, and list the busiest"),
	on("GET /doctor", (*call).doctor, "Run the checks of `cluster doctor`"),
	on("GET /latency", (*call).latency, "Get sampled produce latency by stage, and sample for 15 more seconds"),
	on("GET /reassignments?page", (*call).reassignments, "List running reassignments"),
	on("GET /autopilot", (*call).autopilot, "Get what the autopilot does and plans, and what is blocked"),
	on("GET /nodes/{node}", (*call).describeNode, "Get a node's version and feature levels"),
	on("GET /nodes/{node}/partitions?q&sort&page", (*call).nodePartitions, "List the partitions with a replica on a node"),
	on("GET /nodes/{node}/configs?q", (*call).nodeConfigs, "List or search a node's configs"),
	with("PATCH /nodes/{node}/configs", (*call).alterNode, "Set and remove configs of a node, or of all"),
	with("POST /nodes/{node}/configs/preview", (*call).previewNode, "Tell what such a change would delete"),
	on("GET /links?q&sort&page", (*call).listLinks, "List cluster links with their lag"),
	on("GET /link?name&q&sort&page", (*call).describeLink, "Get a cluster link's problems and mirrors"),

	on("GET /topics?q&internal&sort&page", (*call).listTopics, "List topics"),
	with("POST /topics", (*call).createTopic, "Create a topic"),
	on("GET /topics/{topic}?size", (*call).describeTopic, "Get a topic's record count, and whether it is a mirror"),
	on("GET /topics/{topic}/trim?to&partition&cancel_waiting", (*call).planTrim, "Plan to delete the records before a position"),
	with("POST /topics/{topic}/trim", (*call).trim, "Delete the records of such a plan"),
	on("DELETE /topics/{topic}", (*call).deleteTopic, "Delete a topic with its records"),
	on("GET /topics/{topic}/deletion", (*call).deletionOutlook, "Tell whether a deletion could be undone, and who reads the topic"),
	on("GET /deleted-topics?q&sort&page", (*call).listDeleted, "List the deleted topics that are kept, newest first"),
	with("POST /deleted-topics/{topic}/undelete?id", (*call).undeleteTopic, "Bring back the deleted topic with this id"),
	on("DELETE /deleted-topics/{topic}?id", (*call).purgeTopic, "Purge the deleted topic with this id"),
	on("GET /topics/{topic}/configs?q&descriptions", (*call).topicConfigs, "List or search a topic's configs"),
	with("PATCH /topics/{topic}/configs", (*call).alterTopic, "Set and remove configs of a topic"),
	with("POST /topics/{topic}/configs/preview", (*call).previewTopic, "Tell what such a change would delete"),
	on("GET /topics/{topic}/partitions?sort&page", (*call).listPartitions, "List partitions with their Raft state"),
	with("POST /topics/{topic}/partitions", (*call).addPartitions, "Add partitions"),
	on("GET /topics/{topic}/consumers?q&sort&page", (*call).listConsumers, "List the groups that read a topic"),
	on("GET /topics/{topic}/records?partition&from&cursor&before&q&decode&where&columns&context", (*call).listRecords,
		"Read or search a page of records"),
	withBody[newRecord](on("POST /topics/{topic}/records?key_schema&key_message&value_schema&value_message&context",
		(*call).produce, "Produce a record")),
	on("GET /topics/{topic}/partitions/{partition}/records/{offset}/{field}?decode&context", (*call).downloadRecord,
		"Download a record's whole key or value"),
	with("POST /topics/{topic}/partitions/{partition}/records/{offset}/resend", (*call).resend,
		"Produce a record's key, value and headers again"),
	on("GET /topics/{topic}/schemas?partition&context", (*call).sampleSchemas, "List the schemas of the newest records"),
	on("GET /topics/{topic}/problems?sort&page", (*call).listProduceProblems,
		"List the records that were recently refused, or expired on arrival"),
	on("GET /topics/{topic}/violations?sort&page", (*call).listViolations,
		"Get the validation mode, and the producers that are or would be refused"),
	on("GET /topics/{topic}/tables", (*call).topicTables, "Get a topic's Iceberg table, and how to query it"),
	on("GET /topics/{topic}/tables/columns", (*call).tableColumns, "List the columns of a topic's Iceberg table"),

	on("GET /subjects?q&topic&deleted&sort&page", (*call).listSubjects,
		"List subjects, or those that are named after a topic; deleted=true includes what is soft-deleted"),
	on("GET /subject?name&version", (*call).describeSubject, "Get a subject and one of its versions"),
	with("POST /subject?name", (*call).registerSchema, "Register a schema, unless the subject has it"),
	on("DELETE /subject?name&version&permanent", (*call).deleteSubject, "Delete a version of a subject, or all"),
	on("GET /subject/config?name", (*call).getSubjectConfig, "Get compatibility and mode; without a name, the registry's"),
	with("PATCH /subject/config?name", (*call).configureSubject, "Set compatibility or mode; an empty one is inherited"),
	on("GET /subject/diff?name&base&version", (*call).diffSubject, "Compare two versions of a subject"),

	// A group id is any text, such as "..", so it cannot be part of a path.
	on("GET /groups?q&sort&page", (*call).listGroups, "List groups with their lag"),
	on("GET /group?id&sort&page", (*call).describeGroup, "Get a group's members, offsets and rebalances"),
	on("GET /group/lag?id", (*call).groupLag, "Get a group's lag in each minute of the last hour"),
	on("DELETE /group?id", (*call).deleteGroup, "Delete a group without members"),
	on("GET /group/configs?id&q", (*call).groupConfigs, "List or search a group's configs; it need not exist"),
	with("PATCH /group/configs?id", (*call).alterGroup, "Set and remove configs of a group"),
	with("POST /group/configs/preview?id", (*call).previewGroup, "Tell which records such a change would give up"),
	with("POST /group/retries?id", (*call).setUpRetries, "Plan a share group's backoff and dead-letter topic, or set them up"),
	on("GET /group/dead-letters?id&page", (*call).listLetters, "List a share group's newest dead letters"),
	with("POST /group/resend/plan?id", (*call).planResend, "Plan to send the records of dead letters again"),
	with("POST /group/resend?id", (*call).resendLetters, "Send the records of such a plan; those in skipped were not sent"),
	with("POST /group/reset?id", (*call).resetGroup, "Plan a reset of a group's offsets, or apply it"),
	with("POST /group/reset/undo?id", (*call).undoReset, "Plan to undo the last reset, or apply the changes of that plan"),

	on("GET /users?q&sort&page", (*call).listUsers, "List SCRAM users"),
	with("POST /users", (*call).createUser, "Create a user; without a password, one is generated"),
	with("PATCH /users", (*call).setPassword, "Set a user's password; without one, it is generated"),
	on("DELETE /users?name", (*call).deleteUser, "Delete a user"),
	on("GET /user-groups?q&sort&page", (*call).listMembers, "List the stored members of groups of users"),
	with("POST /user-groups/add", (*call).addMembers, "Add users to a group"),
	with("POST /user-groups/remove", (*call).removeMembers, "Remove users from a group"),
	on("GET /teams?q&sort&page", (*call).listTeams, "List teams with their members, rules, quota and topics"),
	on("GET /acls?q&user&sort&page", (*call).listACLs, "List ACLs, or those that apply to a user, also through stored groups"),
	with("POST /acls", (*call).addACL, "Add an ACL"),
	with("POST /acls/preview", (*call).previewACL, "Tell who else would lose access by a Deny for a group"),
	with("POST /acls/delete", (*call).deleteACL, "Delete one ACL"),
	on("GET /quotas?q&sort&page", (*call).listQuotas, "List client quotas"),
	with("PATCH /quotas", (*call).alterQuotas, "Set and remove quotas of one entity"),
	on("GET /denials?own&q&sort&page", (*call).listDenials, "List recently denied requests; own=true lists yours, and needs no right"),
	on("GET /clients?q&sort&page", (*call).listClients, "List connected clients"),
}

// on returns a route without a request body. pattern is "METHOD PATH?PARAMETER&PARAMETER".
func on[Out any](pattern string, handle func(*call) (Out, error), summary string) route {
	method, target, _ := strings.Cut(pattern, " ")
	path, query, _ := strings.Cut(target, "?")
	return route{method: method, path: path, summary: summary, out: reflect.TypeFor[Out](),
		params: strings.Fields(strings.ReplaceAll(query, "&", " ")),
		handle: func(c *call) (any, error) { return handle(c) }}
}

// with returns a route that takes a JSON body.
func with[In, Out any](pattern string, handle func(*call, In) (Out, error), summary string) route {
	return withBody[In](on(pattern, func(c *call) (out Out, err error) {
		var in In
		data, err := c.body()
		if err == nil {
			err = admin.DecodeJSON(data, &in)
		}
		if err != nil {
			return out, err
		}
		return handle(c, in)
	}, summary))
}

// withBody declares the body of a route whose handler reads it.
func withBody[In any](r route) route {
	r.in = reflect.TypeFor[In]()
	return r
}

func public(r route) route {
	r.public = true
	return r
}

// list is a page of items.
type list[T any] struct {
	Items []T `json:"items"`
	paging
	partial
}

func listOf[T any](c *call, all []T, text func(T) string) (list[T], error) {
	if err := sortRows(c, all); err != nil {
		return list[T]{}, err
	}
	items, p, err := pageOf(c, all, text)
	return list[T]{items, p, c.partial()}, err
}
