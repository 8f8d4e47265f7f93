package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ProduceProblems returns a topic's records that one node has refused in the last day, or that were older than the topic's
// retention on arrival. No reason quotes a record's content, so Describe suffices. Without Read, the principals and
// hosts of other users are empty.
var ProduceProblems = &extension.Call[ProblemsRequest, Problems]{Name: "produce-problems",
	Via: extension.Shared, Limit: small, Needs: []extension.Need[ProblemsRequest]{
		{Operation: acl.Describe, Resource: acl.Topic, Name: func(r *ProblemsRequest) string { return r.Topic }}}}

// ExpiredOnArrival is the cause of a problem whose records were stored, but are due for deletion at once.
const ExpiredOnArrival = "EXPIRED_ON_ARRIVAL"

// ProblemsRequest names a topic.
type ProblemsRequest struct {
	Topic string `json:"topic"`
}

// Problems answers ProduceProblems.
type Problems struct {
	Problems []Problem `json:"problems"`
	// Unlisted counts the records of the rows that were evicted to bound memory.
	Unlisted int64 `json:"unlisted_records"`
}

// ProblemKey identifies a row of Problems. Cause is the name of a Kafka error code, or ExpiredOnArrival.
type ProblemKey struct {
	Cause     string `json:"cause"`
	Principal string `json:"principal"`
	ClientID  string `json:"client_id"`
}

// Problem counts all records of the affected batches, once for each attempt. Host and Reason are those of a recent one.
type Problem struct {
	ProblemKey
	Records int64  `json:"records"`
	FirstMs int64  `json:"first_ms"`
	LastMs  int64  `json:"last_ms"`
	Host    string `json:"host"`
	Reason  string `json:"reason"`
}
